package container

import "strings"

const (
	nacosHome = "/home/nacos"
	// nacosPlatform selects the database. Without it, a standalone Nacos uses Derby, even if nacosDatabase is set.
	nacosPlatform = "SPRING_DATASOURCE_PLATFORM"
	// nacosDatabase shows that Nacos was meant to keep its data. MYSQL_SERVICE_HOST does not, because Kubernetes sets it for a Service named mysql.
	nacosDatabase = "MYSQL_SERVICE_DB_NAME"
)

// nacosVariables identify Nacos's image. The list leaves out names that clients or Kubernetes set too, such as
// SERVER_PORT and NACOS_SERVER_PORT. Source: the README of nacos-group/nacos-docker.
var nacosVariables = []string{
	"PREFER_HOST_MODE", "NACOS_SERVERS", "NACOS_REPLICAS", "NACOS_APPLICATION_PORT",
	nacosPlatform, nacosDatabase, "EMBEDDED_STORAGE",
	"NACOS_AUTH_ENABLE", "NACOS_AUTH_TOKEN", "NACOS_AUTH_IDENTITY_KEY",
	"JVM_XMS", "JVM_XMX", "JVM_XMN",
}

// noteNacosVariables keeps only names, because values may be secrets.
func (s *Setup) noteNacosVariables(getenv func(name string) string) {
	// In Compose's list form, quotes become part of the value.
	value := func(name string) string { return strings.ToLower(strings.Trim(getenv(name), " \t\r\"'")) }
	if value("MODE") == "standalone" || value("MODE") == "cluster" { // other programs use the name too
		s.ofNacos = append(s.ofNacos, "MODE")
	}
	for _, name := range nacosVariables {
		if value(name) != "" {
			s.ofNacos = append(s.ofNacos, name)
		}
	}
	platform := value(nacosPlatform)
	if platform != "" && platform != "derby" {
		s.ofNacosData = append(s.ofNacosData, nacosPlatform)
	}
	if value(nacosDatabase) != "" {
		s.ofNacosData = append(s.ofNacosData, nacosDatabase)
	}
	s.nacosHadMySQL = platform == "mysql"
	// The default depends on the version: Nacos 2 is open, and Nacos 3.3 requires logins.
	logins := value("NACOS_AUTH_ENABLE")
	s.nacosHadLogins = logins == "true"
	s.nacosWasOpen = logins == "false"
}

// noteNacosMount counts mounted settings as a sign of data, because they usually name a database.
func (s *Setup) noteNacosMount(point string) {
	if isWithin(point, nacosHome) {
		s.ofNacos = append(s.ofNacos, point)
	}
	if point == nacosHome || isWithin(point, nacosHome+"/data") || isWithin(point, nacosHome+"/conf") {
		s.ofNacosData = append(s.ofNacosData, point)
	}
}
