//go:build linux

package deployments

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/losstest"
	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
	"github.com/rollcall-registry/rollcall/test/trusttest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

var productionPage = flag.String("production", "../../docs/cluster.md", "the `page` with the guide \"In production\"")

// productionGuide has the code blocks of the guide "In production", and of its continuation in connect.md.
type productionGuide struct {
	secrets, settings, check     string
	namespace, accessKey, common string
	dubboRights, interfaceRights string
	javaOptions, spring, dubbo   string
}

func readProductionGuide(t *testing.T, path string, local *strings.Replacer) productionGuide {
	t.Helper()
	page := readFile(t, path) + readFile(t, filepath.Join(filepath.Dir(path), "connect.md"))
	block := func(part string) string { return local.Replace(blockWith(t, page, part)) }
	return productionGuide{
		secrets:         block("mkdir -m 700 secrets"),
		settings:        block("listen: 10.0.0.1:8848"),
		check:           block("export ROLLCALL_CA_FILE"),
		namespace:       block("rollcall namespaces add"),
		accessKey:       block("rollcall keys add"),
		common:          block("common.yaml"),
		dubboRights:     block("prod:dubbo:config/"),
		interfaceRights: block("naming/providers:"),
		javaOptions:     block("-Dnacos."),
		spring:          block("discovery.namespace=prod"),
		dubbo:           block("dubbo.registry.parameters.namespace=prod"),
	}
}

// inGuide returns a block of the guide with the application's name in place of the example's.
func (a *application) inGuide(block string) string { return strings.ReplaceAll(block, "shop", a.name) }

func TestProductionGuideInChinese(t *testing.T) {
	english := readProductionGuide(t, "../../docs/cluster.md", strings.NewReplacer())
	chinese := readProductionGuide(t, "../../docs/zh-CN/cluster.md", strings.NewReplacer())
	if english != chinese {
		t.Errorf("the commands differ:\n%v\n%v", english, chinese)
	}
}

// TestProduction runs the shop against three members, all set up as the guide "In production" says.
func TestProduction(t *testing.T) {
	if *binary == "" {
		t.Skip("make test-production runs this test")
	}
	site := newProduction(t)
	site.paste(t, site.guide.namespace)
	for _, a := range applications() {
		site.addApplication(t, a)
		site.publish(t, a.name, readFile(t, configFile(a.name)))
	}

	site.members[0].Stop(syscall.SIGKILL)
	site.awaitWrites(t)
	programs := site.runShop(t)

	for _, a := range applications() {
		site.checkKey(t, a)
	}
	stranger := newMachine(t, strangerIP)
	site.checkFramework(t, *programs["orders"].application, stranger, "spring.cloud.nacos.discovery.service", "prices")
	site.checkFramework(t, *programs["prices"].application, stranger, "dubbo.application.name", "orders")
	site.checkCertificates(t)
}

// addApplication follows "Prepare for production" in docs/connect.md.
func (site *production) addApplication(t *testing.T, a *application) {
	t.Helper()
	site.paste(t, a.inGuide(site.guide.accessKey))
	if a.module == "services" { // the gateway has no Dubbo
		site.paste(t, a.inGuide(site.guide.dubboRights))
	}
	for _, name := range a.interfaces {
		site.paste(t, strings.ReplaceAll(a.inGuide(site.guide.interfaceRights), "com.example.Cart", name))
	}
}

// runShop starts the applications, and checks that they call each other and follow their configurations without a refusal.
func (site *production) runShop(t *testing.T) map[string]*program {
	defer site.reportLosses(t) // while the applications run
	host := newMachine(t, "10.0.0.11")
	programs := map[string]*program{}
	for _, a := range applications() {
		programs[a.name] = site.start(t, a, host)
	}
	gateway := programs["gateway"]
	for path, want := range pages() {
		awaitPage(t, gateway, path, want)
	}

	const route = "  - {id: offer, uri: 'lb://stock', predicates: [Path=/offer], filters: [SetPath=/stock/item]}\n"
	site.publish(t, gateway.name, readFile(t, configFile(gateway.name))+route)
	awaitPage(t, gateway, "/offer", "tea")
	site.publish(t, "stock", "available: 50\n")
	site.publish(t, "prices", "price: 40\n")
	awaitPage(t, gateway, "/orders/new", "2 tea for 75, 48 left")
	site.repeat(t, "rollcall config seal -n prod stock.yaml available")
	site.repeat(t, "rollcall config set-key -n prod stock.yaml available=60 --seal")
	awaitPage(t, gateway, "/orders/new", "2 tea for 75, 58 left")
	site.repeat(t, "rollcall config rollback -n prod stock.yaml")
	awaitPage(t, gateway, "/orders/new", "2 tea for 75, 48 left")

	listed := site.paste(t, "rollcall applications -n prod")
	for name, p := range programs {
		if !strings.Contains(listed, name) {
			t.Errorf("%s is not among the applications:\n%s", name, listed)
		}
		if _, secret := site.accessKey(t, name); strings.Contains(string(p.output()), secret) {
			t.Errorf("%s has the secret key", p.log)
		}
	}
	if refusals := site.paste(t, "rollcall history --wide --kind access-refused -n prod"); strings.Contains(refusals, host.ip) {
		t.Errorf("requests of the applications were refused:\n%s", refusals)
	}
	return programs
}

// production is the cluster of the guide, and the shell of its operator. Only folders, the target
// for alerts and the key for backups differ from the guide.
type production struct {
	guide   productionGuide
	home    string
	exports string // the lines of the guide that set variables
	members []*processtest.Process
	certs   trusttest.Certificates // for servers that pose as members
}

func memberAddresses() []string { return []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} }

func newProduction(t *testing.T) *production {
	t.Helper()
	for _, tool := range []string{"ip", "java", "openssl", "age-keygen"} {
		tooltest.Path(t, tool)
	}
	addresses := memberAddresses()
	newNetwork(t, addresses)
	site := &production{home: t.TempDir(), certs: trusttest.NewCertificates(t, addresses...)}
	if err := os.Symlink(*binary, filepath.Join(site.home, "rollcall")); err != nil {
		t.Fatal(err)
	}
	secrets := filepath.Join(site.home, "secrets")
	site.guide = readProductionGuide(t, *productionPage, strings.NewReplacer(
		"/etc/rollcall", secrets, "/mnt/backups/rollcall", t.TempDir(), "https://alerts.example.com", newWebhook(t).url,
	))
	site.paste(t, site.guide.secrets)
	publicKey := strings.TrimSpace(site.paste(t, "chmod 400 secrets/*; age-keygen -y backup.key"))
	for _, address := range addresses {
		own := strings.NewReplacer("listen: "+addresses[0], "listen: "+address, "/var/lib/rollcall", t.TempDir(), "age1...", publicKey)
		member := processtest.New(t, "--config", writeFile(t, site.home, address+".yaml", own.Replace(site.guide.settings)))
		member.Binary = *binary
		member.Start()
		site.members = append(site.members, member)
	}
	for _, member := range site.members {
		member.Await()
	}

	// The package examples tests the other commands of the check.
	for line := range strings.Lines(site.guide.check) {
		if strings.HasPrefix(line, "export ") {
			site.exports += line
		}
	}
	site.repeat(t, "rollcall login --password-file secrets/admin-password nacos")
	site.repeat(t, `[ "$(rollcall members | grep -cE '(leader|voter) +up')" = 3 ]`)
	return site
}

func (site *production) shell(script string) *exec.Cmd {
	cmd := exec.Command("sh", "-ec", site.exports+script)
	cmd.Dir = site.home
	cmd.Env = []string{"PATH=" + site.home + ":" + os.Getenv("PATH"), "HOME=" + site.home}
	return cmd
}

// paste runs commands of the operator, and returns their output.
func (site *production) paste(t *testing.T, script string) string {
	t.Helper()
	out, err := site.shell(script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// repeat runs commands of the operator until they succeed, which they may not during an election.
func (site *production) repeat(t *testing.T, script string) {
	t.Helper()
	if !waittest.Becomes(func() bool { return site.shell(script).Run() == nil }) {
		site.paste(t, script)
	}
}

func (site *production) publish(t *testing.T, application, content string) {
	t.Helper()
	dataID := application + ".yaml"
	site.repeat(t, "rollcall config publish -n prod "+dataID+" "+writeFile(t, site.home, dataID, content))
}

// awaitWrites waits until the remaining members have a leader.
func (site *production) awaitWrites(t *testing.T) {
	t.Helper()
	site.publish(t, "probe", "written: true\n")
}

// reportLosses marks a failed test if the cluster has removed an instance of a running application.
func (site *production) reportLosses(t *testing.T) {
	if !t.Failed() {
		return
	}
	out, err := site.shell("rollcall history --kind removed -n prod --json").Output()
	if err != nil {
		t.Fatalf("read the history: %v", err)
	}
	var history opsv1.History
	if err := json.Unmarshal(out, &history); err != nil {
		t.Fatalf("read the history: %v\n%s", err, out)
	}
	losstest.Check(t, history.Events)
}

// slowMachine raises timeouts of 1 to 3 s, which a JVM on a busy machine spends on loading classes.
const slowMachine = `-Dnacos.remote.client.grpc.timeout=60000 -Dnacos.remote.client.grpc.server.check.timeout=60000
	-Dnacos.remote.client.grpc.health.timeout=60000 -Dnacos.remote.client.grpc.channel.capability.negotiation.timeout=60000
	-Dspring.cloud.nacos.config.timeout=60000 -Ddubbo.consumer.timeout=60000 -Ddubbo.consumer.parameters.connect.timeout=60000`

// tryStart follows "TLS and access keys" in docs/connect.md. All that the application knows about the cluster comes from there.
func (site *production) tryStart(t *testing.T, a *application, host *machine) (*program, error) {
	t.Helper()
	etc := t.TempDir()
	// The further roots let checkCertificates present a trusted certificate for another address.
	writeFile(t, etc, "cert.pem", readFile(t, filepath.Join(site.home, "secrets", "cert.pem"))+site.certs.Roots)
	writeFile(t, etc, a.name+".key", readFile(t, filepath.Join(site.home, "keys", a.name+".key")))
	options := strings.ReplaceAll(a.inGuide(site.guide.javaOptions), "/etc/"+a.name, etc)
	properties := writeFile(t, etc, "guide.properties", site.guide.spring+"\n"+site.guide.dubbo)
	a.settings = append(a.settings, "--spring.config.additional-location=file:"+properties)
	p := newProgram(t, a, host, nil, *logs)
	return p, p.start(strings.Fields(options + " " + slowMachine)...)
}

func (site *production) start(t *testing.T, a *application, host *machine) *program {
	t.Helper()
	began := time.Now()
	p, err := site.tryStart(t, a, host)
	if err != nil {
		output := p.output()
		t.Fatalf("%v\n%s", err, output[max(0, len(output)-16<<10):])
	}
	t.Logf("started %s in %v", p, time.Since(began).Round(time.Second))
	return p
}

func awaitPage(t *testing.T, gateway *program, path, want string) {
	t.Helper()
	waittest.Within(t, patience, "the page "+path+" is "+want, func() bool {
		_, body, _ := get("http://" + gateway.address() + path) // an error has no body
		return body == want
	})
}
