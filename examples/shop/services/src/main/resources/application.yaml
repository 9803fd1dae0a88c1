# Only names, ports and the login are set. Caches, timeouts and retries have their defaults.
spring:
  application.name: ${spring.profiles.active}
  config.import: nacos:${spring.profiles.active}.yaml
  cloud.nacos:
    server-addr: ${ROLLCALL_SERVER:127.0.0.1:8848}
    username: ${ROLLCALL_USER:}
    password: ${ROLLCALL_PASSWORD:}
    config.namespace: ${ROLLCALL_NAMESPACE:}
    discovery.namespace: ${ROLLCALL_NAMESPACE:}

dubbo:
  application.qos-enable: false # Its port would be the same for all processes of a machine.
  registry:
    address: nacos://${ROLLCALL_SERVER:127.0.0.1:8848}
    username: ${ROLLCALL_USER:}
    password: ${ROLLCALL_PASSWORD:}
    parameters.namespace: ${ROLLCALL_NAMESPACE:public}

---
spring.config.activate.on-profile: orders
server.port: 8080

---
spring.config.activate.on-profile: stock
server.port: 8081
dubbo:
  # An instance for the application would be in the service stock, where Spring's callers expect HTTP ports.
  registry.register-mode: interface
  protocol: {name: dubbo, port: 20881}

---
spring.config.activate.on-profile: prices
spring.main.web-application-type: none
dubbo.protocols:
  tri: {name: tri, port: 20882}
  dubbo: {name: dubbo, port: 20883}
