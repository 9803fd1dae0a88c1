package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
	"github.com/rollcall-registry/rollcall/test/losstest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// proxySetup is one way to put a proxy in front of Rollcall.
type proxySetup struct {
	program        string
	members        int
	announces, tls bool
}

func (s proxySetup) String() string {
	name := fmt.Sprint(s.program, "-", s.members)
	if s.announces {
		name += "-proxy-protocol"
	}
	if s.tls {
		name += "-tls"
	}
	return name
}

// proxySetups returns all setups. With -short, it returns two that differ in everything.
func proxySetups() (all []proxySetup) {
	if testing.Short() {
		return []proxySetup{{program: "haproxy", members: 1}, {program: "nginx", members: labMembers, announces: true, tls: true}}
	}
	for _, program := range []string{"haproxy", "nginx"} {
		for _, members := range []int{1, labMembers} {
			for _, announces := range []bool{false, true} {
				all = append(all, proxySetup{program, members, announces, false}, proxySetup{program, members, announces, true})
			}
		}
	}
	return all
}

// The drivers of TestProxyRestart. The Java SDK takes longer to return, and the Go SDK costs little.
const (
	javaDriver = "java-2.5"
	goDriver   = "go-v2"
)

// needed returns some drivers. It skips the test unless -sdk names them all.
func needed(t *testing.T, names ...string) []*driver {
	some := slices.DeleteFunc(chosen(t), func(d *driver) bool { return !slices.Contains(names, d.name) })
	if len(some) < len(names) {
		t.Skipf("needs -sdk %s", strings.Join(names, ","))
	}
	return some
}

// TestProxyRestart kills and starts the proxy of all providers of a service. A Java listener that is connected
// directly must keep them all. A provider that crashes behind the proxy must still leave.
func TestProxyRestart(t *testing.T) {
	all := needed(t, javaDriver, goDriver)
	for _, setup := range proxySetups() {
		t.Run(setup.String(), func(t *testing.T) {
			tooltest.Path(t, setup.program)
			inOwnNetwork(t, func() prepared { return prepare(t, all) }, func(programs prepared) { setup.play(t, programs) })
		})
	}
}

func (s proxySetup) play(t *testing.T, programs prepared) {
	var flags, env []string
	if s.tls {
		flags, env = labTLS(t)
	}
	if s.announces {
		flags = append(flags, proxyProtocolFlags()...)
	}
	l := newLab(t, programs, s.members, flags...)
	proxy := newBalancer(l, s.program, s.announces)
	inst := labInstance("orders", "", 8080)
	providers := proxy.newProviders([]string{javaDriver, goDriver}, inst, env...)
	listener := l.client("listener", javaDriver, l.addresses(), env...)
	l.record.Add(listtest.Observer{Name: listener.name, Services: []string{inst.Service}})
	listener.insist("subscribe", inst)
	l.awaitSteady(providers)
	s.check(proxy, providers)

	began := time.Now()
	for _, down := range []time.Duration{2 * time.Second, 0} {
		proxy.restart(providers, down, time.Sleep)
	}
	if !testing.Short() {
		time.Sleep(17 * time.Second) // the deadline of the old connections, 15 s, must change nothing
	}
	l.awaitSteady(providers)
	losstest.Check(t, l.removals(inst.Service))
	for _, f := range l.record.Findings() {
		losstest.Errorf(t, "%s", l.record.Explain(f))
	}
	if t.Failed() {
		t.Logf("the listener has got %s", describe(listener.since(inst.Service, began)))
	}

	// Without -short, the limit is below the wait for a connection that a proxy may have ended.
	within := pushWithin
	if testing.Short() {
		within = requestWait
	}
	var others []string
	for _, p := range providers[:len(providers)-1] {
		others = append(others, p.addr())
	}
	crashed := time.Now()
	victim := providers[len(providers)-1]
	l.record.Add(listtest.Stop{Provider: victim.provider()})
	victim.stop()
	gone := listener.awaitChange(inst.Service, crashed, within, "all but the provider that has crashed", only(others...))
	t.Logf("a provider has left %v after its crash", gone.at.Sub(crashed).Round(time.Millisecond))
}

// check fails the test unless the members see the providers as the setup says.
func (s proxySetup) check(proxy *balancer, providers []*provider) {
	t := proxy.t
	connections := proxy.connectionsOf(providers)
	atMember := map[string]int{}
	for _, p := range providers {
		c := connections[p.addr()]
		atMember[c.Member]++
		from := proxy.ip
		if s.announces {
			from = p.IP
		}
		if c.IP != p.IP || !strings.HasPrefix(c.Address, from+":") {
			t.Fatalf("the connection of %s is from %q and names %q, want %s and %s", p.addr(), c.Address, c.IP, from, p.IP)
		}
	}
	handshakes := 0
	for _, h := range proxy.hosts {
		_, count, _ := strings.Cut(h.call("GET", "/metrics", nil), `rollcall_tls_handshakes_total{outcome="done"} `)
		var n int
		_, _ = fmt.Sscan(count, &n) // absent without TLS
		handshakes += n
		if atMember[h.addr] == 1 {
			t.Fatalf("%s has only one provider, so it cannot tell the end of the proxy from a crash", h.name)
		}
	}
	if s.tls && handshakes <= len(providers) {
		t.Fatalf("%d providers and the listener have made %d TLS handshakes", len(providers), handshakes)
	}
}

// labTLS returns the flags of the members and the environment of the Java and Go SDKs for gRPC with TLS. A proxy
// passes TLS on, so the certificate has its address too.
func labTLS(t *testing.T) (flags, env []string) {
	cert := filepath.Join(t.TempDir(), "cert.pem")
	key := filepath.Join(t.TempDir(), "key.pem")
	var names []string
	for _, number := range []int{1, 2, 3, plainProxyMachine, announcingProxyMachine} {
		names = append(names, "IP:"+labIP(number))
	}
	execute(t, tooltest.Path(t, "openssl"), "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "365",
		"-subj", "/CN=rollcall", "-keyout", key, "-out", cert, "-addext", "subjectAltName="+strings.Join(names, ","))
	const java = " -Dnacos.remote.client.rpc.tls."
	return []string{"--tls-cert", cert, "--tls-key", key}, []string{
		"nacos_remote_client_rpc_tls_enable=true", "nacos_remote_client_rpc_tls_trustCollectionChainPath=" + cert,
		"JAVA_TOOL_OPTIONS=" + os.Getenv("JAVA_TOOL_OPTIONS") + java + "enable=true" + java + "provider=JDK" + java + "trustCollectionChainPath=file:" + cert,
	}
}
