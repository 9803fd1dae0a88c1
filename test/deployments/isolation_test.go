//go:build linux

package deployments

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/test/trusttest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// This file has the parts of TestProduction in which the guide's protections must refuse something.

// strangerIP is the machine from which applications try to take the place of others.
const strangerIP = "10.0.0.12"

func (site *production) accessKey(t *testing.T, name string) (id, secret string) {
	t.Helper()
	key := regexp.MustCompile(`accessKey=(.*)\nsecretKey=(.*)`).FindStringSubmatch(readFile(t, filepath.Join(site.home, "keys", name+".key")))
	if key == nil {
		t.Fatalf("%s.key has no access key", name)
	}
	return key[1], key[2]
}

// connect returns clients that have the key of an application.
func (site *production) connect(t *testing.T, name string) (*rollcall.Client, *configs.Client) {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(readFile(t, filepath.Join(site.home, "secrets", "cert.pem"))))
	options := []rollcall.Option{
		rollcall.WithServers("10.0.0.2:8848"), rollcall.WithNamespace("prod"), rollcall.WithTimeout(waittest.Patience),
		rollcall.WithTLS(&tls.Config{RootCAs: roots}), rollcall.WithAccessKey(site.accessKey(t, name)),
	}
	naming, err := rollcall.New(options...)
	if err != nil {
		t.Fatal(err)
	}
	centre, err := configs.New(options...)
	if err != nil {
		t.Fatal(err)
	}
	return naming, centre
}

// checkKey tries the key of a on everything that belongs to the other applications, and to some whose names resemble its own.
func (site *production) checkKey(t *testing.T, a *application) {
	others := applications()
	for _, name := range []string{a.name + "2", a.name + "-admin", a.name + ".admin", "my-" + a.name} {
		others = append(others, &application{name: name, interfaces: []string{"shop.PricesAdmin"}})
		site.publish(t, name, "password: secret\n")
	}
	site.publish(t, "common", "currency: EUR\n")
	naming, centre := site.connect(t, a.name)
	defer naming.Close()
	defer centre.Close()
	expect := func(want error, what string, request func() error) {
		t.Helper()
		var err error
		// The member may lack the last change, or a leader.
		if !waittest.Becomes(func() bool { err = request(); return err == nil || errors.Is(err, want) }) || !errors.Is(err, want) {
			t.Fatalf("with the key of %s, %s: got %v, want %v", a.name, what, err, want)
		}
	}
	read := func(want error, dataID string) {
		expect(want, "read "+dataID, func() error {
			_, err := centre.Get(t.Context(), configs.Key{DataID: dataID})
			return err
		})
	}
	cannotPublish := func(group, dataID string) {
		expect(rollcall.ErrForbidden, "publish "+group+"/"+dataID, func() error {
			return centre.Publish(t.Context(), configs.Key{Group: group, DataID: dataID}, "a: 1")
		})
	}
	cannotRegister := func(service string) {
		expect(rollcall.ErrForbidden, "register as "+service, func() error {
			_, err := naming.Register(t.Context(), rollcall.Service{Name: service}, rollcall.NewInstance(strangerIP, 8080))
			return err
		})
	}

	read(nil, a.name+".yaml")
	cannotPublish("dubbo", "dubbo.properties")
	for _, other := range others {
		cannotPublish("DEFAULT_GROUP", other.name+".yaml")
		if other.name == a.name {
			continue
		}
		read(rollcall.ErrForbidden, other.name+".yaml")
		cannotRegister(other.name)
		cannotPublish("dubbo", other.name+".condition-router")
		for _, name := range other.interfaces {
			cannotRegister("providers:" + name + "::")
			cannotPublish("mapping", name)
			cannotPublish("dubbo", name+":::provider:"+other.name)
		}
	}

	read(rollcall.ErrForbidden, "common.yaml")
	site.repeat(t, a.inGuide(site.guide.common))
	read(nil, "common.yaml")
}

// checkFramework starts a with its own key, but lets it import the configuration of victim and register under that name.
// nameSetting is the framework's setting for the name.
func (site *production) checkFramework(t *testing.T, a application, host *machine, nameSetting, victim string) {
	t.Helper()
	a.settings = []string{"--spring.config.import=optional:nacos:" + victim + ".yaml", "--" + nameSetting + "=" + victim}
	p, err := site.tryStart(t, &a, host)
	if err != nil && !errors.Is(err, errEnded) { // Spring Cloud gives up, and Dubbo keeps trying
		t.Fatal(err)
	}
	for _, resource := range []string{"config/" + victim + ".yaml", "naming/" + victim} {
		site.repeat(t, "rollcall history --wide --kind access-refused -n prod --ip "+host.ip+" --actor "+a.name+" | grep -F "+resource)
	}
	if listed := site.paste(t, "rollcall instances -n prod "+victim); strings.Contains(listed, host.ip) {
		t.Errorf("%s has registered as %s:\n%s", a.name, victim, listed)
	}
	if err := p.stop(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

// checkCertificates replaces the members with servers that have wrong certificates, while the applications run.
func (site *production) checkCertificates(t *testing.T) {
	routes := map[string]string{}
	for i, address := range memberAddresses() {
		site.members[i].Stop(syscall.SIGKILL)
		routes[address+":9848"] = ""
	}
	const attempts = 60 // several for each connection of Spring Cloud and Dubbo
	trusttest.NewProxy(t, site.certs.Unrelated, routes).CheckVerifies(true, site.certs, attempts, nil)
}
