//go:build integration && linux

package containers

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

const nacosUsersPage = "docs/nacos-users.md"

// nacosService is a usual service of Nacos with MySQL, in which only the image was changed. Tests append variables to it.
const nacosService = `
services:
  nacos:
    image: rollcall:v1.1.0
    ports: ['8848:8848', '9848:9848']
    volumes: ['./logs:/home/nacos/logs']
    healthcheck: {test: [CMD, curl, -f, 'http://localhost:8848/nacos/'], interval: 2s, retries: 60}
    environment:
      - MODE=standalone
      - SPRING_DATASOURCE_PLATFORM=mysql
      - MYSQL_SERVICE_HOST=mysql
      - MYSQL_SERVICE_DB_NAME=nacos
      - JVM_XMX=512m
`

const (
	nacosDump   = "INSERT INTO config_info (data_id, group_id, tenant_id, content) VALUES ('greeter.yaml', 'DEFAULT_GROUP', '', 'greeting: From Nacos');\n"
	getGreeter  = "rollcall config get greeter.yaml"
	editGreeter = "echo 'greeting: Edited' | rollcall config publish greeter.yaml"
)

// upUntilReady starts the service nacos without relying on its health check, and returns its log.
func (p *project) upUntilReady() string {
	p.t.Helper()
	p.run("docker compose up --detach")
	return p.await("docker compose logs --no-log-prefix nacos", `(?ms).*^ready `)[0]
}

// choosePassword gives the same password to Compose, to the commands and to the Spring Cloud example.
func (p *project) choosePassword() {
	p.t.Helper()
	password := rand.Text()
	p.write(".env", "ADMIN_PASSWORD="+password+"\n")
	p.write("password", password)
	p.env = append(p.env, "ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE=password", "ROLLCALL_PASSWORD="+password)
}

var advisedLines = regexp.MustCompile(`(?s)its Compose file"\n\n(.*?\n)\n`)

// followLog adds the lines of a log to the Compose file, unchanged.
func (p *project) followLog(log string) {
	p.t.Helper()
	match := advisedLines.FindStringSubmatch(log)
	if match == nil {
		p.t.Fatalf("the log has no lines for the Compose file:\n%s", log)
	}
	p.write("compose.override.yaml", match[1])
}

// checkEditOutlastsDown expects the imported configuration, edits it, and replaces the container.
func (p *project) checkEditOutlastsDown() {
	p.t.Helper()
	p.expect(getGreeter, "^greeting: From Nacos$")
	p.run(editGreeter + "\ndocker compose down")
	log := p.upUntilReady()
	p.expect(getGreeter, "^greeting: Edited$")
	if advisedLines.MatchString(log) || volumeWarning.MatchString(log) {
		p.t.Errorf("a complete service still gets advice:\n%s", log)
	}
}

func TestSwapByTheLog(t *testing.T) {
	t.Parallel()
	for _, logins := range []bool{false, true} {
		t.Run(fmt.Sprint("logins-", logins), func(t *testing.T) {
			p := newProject(t)
			tooltest.Path(t, "mvn")
			p.compose(nacosService + fmt.Sprint("      - NACOS_AUTH_ENABLE=", logins))
			p.followLog(p.upUntilReady())
			p.choosePassword()
			if !logins { // the application has no credentials
				p.env = p.env[:len(p.env)-1]
			}
			if _, err := p.try("mkdir -m 755 import; docker compose up --wait"); err == nil {
				t.Fatal("the server has started without its dump")
			}
			p.write("import/nacos.sql", nacosDump)
			p.run("docker compose up --wait")

			p.start("greeter.log", fmt.Sprintf("java -Dnacos.remote.client.grpc.server.check.timeout=60000 -Dspring.cloud.nacos.config.timeout=60000 "+
				"-jar '%s' --server.port=8080", source(t, "examples/spring-cloud/target/greeter.jar")))
			const call = "curl --fail --silent --show-error http://127.0.0.1:8080/call"
			p.await(call, "^From Nacos$")
			p.checkEditOutlastsDown()
			p.await(call, "^Edited$")
		})
	}
}

// TestSwapByTheLogNeedsAChoice follows the log of a server that cannot know whether Nacos required logins.
func TestSwapByTheLogNeedsAChoice(t *testing.T) {
	p := newProject(t)
	p.compose(nacosService)
	log := p.upUntilReady()
	p.followLog(log)
	p.write("import/nacos.sql", nacosDump)
	if _, err := p.try("docker compose up --wait"); err == nil {
		t.Fatal("the server has started without a password")
	}
	p.followLog(strings.Replace(log, "# ROLLCALL_AUTH:", "ROLLCALL_AUTH:", 1))
	p.choosePassword()
	p.run("docker compose up --wait")
	p.checkEditOutlastsDown()
}

// TestSwapByTheLogAfterUse follows the log of a server that already has a configuration and a random password.
func TestSwapByTheLogAfterUse(t *testing.T) {
	p := newProject(t)
	p.compose(nacosService + "      - NACOS_AUTH_ENABLE=true")
	p.upUntilReady()
	p.notePassword("docker compose logs --no-log-prefix")
	p.run(typePassword("rollcall login nacos\n" + publishOrders))
	p.run("docker compose up --detach --force-recreate")
	log := p.upUntilReady()
	commands := regexp.MustCompile("run `(.*?)`, then `(.*?)`").FindStringSubmatch(log)
	if commands == nil {
		t.Fatalf("the log has no commands for a backup:\n%s", log)
	}
	p.run(typePassword(strings.ReplaceAll(commands[1]+"\n"+commands[2], "CONTAINER", "nacos-1")) + "\nchmod a+r rollcall.backup")
	p.followLog(log)
	p.write(".env", "ADMIN_PASSWORD="+rand.Text()+"\n")
	p.run("docker compose up --wait")
	p.expect(typePassword("rollcall login nacos\n"+getOrders), ordersContent)
}

func TestSwapByTheManual(t *testing.T) {
	p := newProject(t)
	p.choosePassword()
	p.compose(block(t, "docs/importing.md", "services:"))
	p.write("sql/nacos.sql", nacosDump)
	p.upUntilReady()
	p.run("mkdir import; rollcall config export import/public.zip; chmod -R a+rX import")
	p.checkEditOutlastsDown()
	p.run("docker compose down --volumes")

	removedLinesAndMarks := regexp.MustCompile(`(?m)^(-.*\n|[ +])`)
	p.compose(removedLinesAndMarks.ReplaceAllString(block(t, nacosUsersPage, "nacos-server"), ""))
	p.run("docker compose up --wait")
	p.checkEditOutlastsDown()
}
