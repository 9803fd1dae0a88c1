<?xml version="1.0" encoding="UTF-8"?>
<!-- Names what the Java driver is compiled against; the tests set nacos.version
     and get the libraries with dependency:copy-dependencies. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.github.rollcall-registry</groupId>
  <artifactId>compat</artifactId>
  <version>0</version>
  <properties>
    <nacos.version>1.4.8</nacos.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>com.alibaba.nacos</groupId>
      <artifactId>nacos-client</artifactId>
      <version>${nacos.version}</version>
    </dependency>
    <dependency>
      <groupId>com.google.code.gson</groupId>
      <artifactId>gson</artifactId>
      <version>2.11.0</version>
    </dependency>
  </dependencies>
  <profiles>
    <profile>
      <!-- Clients of 2.x and 3.x log only where the application brings a logger. -->
      <id>logback</id>
      <dependencies>
        <dependency>
          <groupId>ch.qos.logback</groupId>
          <artifactId>logback-classic</artifactId>
          <version>1.2.13</version>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
