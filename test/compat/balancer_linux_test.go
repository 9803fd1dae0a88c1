package compat

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/listtest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// The numbers of the machines of a lab, after those of its members.
const (
	plainProxyMachine      = 10 // the settings do not name it
	announcingProxyMachine = 11 // it sends PROXY headers
	firstProviderMachine   = 20
)

// proxyProtocolFlags let the members accept PROXY headers.
func proxyProtocolFlags() []string {
	return []string{"--http-proxy-protocol", "on", "--http-trusted-proxies", labIP(announcingProxyMachine) + "/32"}
}

// balancer is HAProxy or nginx in front of the members of a lab. It forwards TCP, and checks nothing.
type balancer struct {
	*lab
	labMachine
	announces bool // with the PROXY protocol
	command   []string
	cmd       *exec.Cmd // nil while it is down
	output    bytes.Buffer
}

// newBalancer starts haproxy or nginx.
func newBalancer(l *lab, program string, announces bool) *balancer {
	b := &balancer{lab: l, announces: announces}
	if announces {
		b.labMachine = l.machine(announcingProxyMachine)
	} else {
		b.labMachine = l.machine(plainProxyMachine)
	}
	path := tooltest.Path(l.t, program)
	dir := l.t.TempDir()
	file := filepath.Join(dir, "proxy.conf")
	if program == "nginx" {
		b.must(os.WriteFile(file, []byte(b.nginxSettings(path)), 0o600))
		b.command = []string{path, "-e", "stderr", "-p", dir, "-c", file}
	} else {
		b.must(os.WriteFile(file, []byte(b.haproxySettings()), 0o600))
		b.command = []string{path, "-db", "-f", file}
	}
	l.t.Cleanup(func() {
		b.kill()
		if l.t.Failed() {
			l.t.Logf("output of %s:\n%s", program, &b.output)
		}
	})
	b.start()
	return b
}

func labPorts() []int { return []int{8848, 8848 + grpcOffset} }

// Both proxies choose the member with the fewest connections, so each member has several providers.
func (b *balancer) haproxySettings() string {
	text := "global\n maxconn 500\ndefaults\n mode tcp\n balance leastconn\n timeout connect 3s\n timeout client 1h\n timeout server 1h\n"
	if b.announces {
		text += " default-server send-proxy-v2\n"
	}
	for _, port := range labPorts() {
		text += fmt.Sprintf("listen port%d\n bind %s:%[1]d\n", port, b.ip)
		for _, h := range b.hosts {
			text += fmt.Sprintf(" server %s %[1]s:%d\n", h.ip, port)
		}
	}
	return text
}

func (b *balancer) nginxSettings(program string) (text string) {
	program, err := filepath.EvalSymlinks(program)
	b.must(err)
	module := filepath.Join(filepath.Dir(program), "../lib/nginx/modules/ngx_stream_module.so")
	if _, err := os.Stat(module); err == nil { // other builds have it in the program
		text = fmt.Sprintf("load_module %q;\n", module)
	}
	text += "daemon off; master_process off; pid nginx.pid; error_log stderr; events {}\nstream {\n"
	if b.announces {
		text += "proxy_protocol on;\n"
	}
	for _, port := range labPorts() {
		text += fmt.Sprintf("server { listen %s:%d; proxy_pass port%[2]d; }\nupstream port%[2]d { least_conn;", b.ip, port)
		for _, h := range b.hosts {
			text += fmt.Sprintf(" server %s:%d;", h.ip, port)
		}
		text += " }\n"
	}
	return text + "}\n"
}

// start starts the proxy, and waits until it answers.
func (b *balancer) start() {
	cmd := exec.Command(b.command[0], b.command[1:]...)
	cmd.Stdout = &b.output
	cmd.Stderr = &b.output
	b.on(b.labMachine, func() { b.must(cmd.Start()) })
	b.cmd = cmd
	web := newWeb()
	defer web.CloseIdleConnections()
	eventually(b.t, requestWait, "an answer through the proxy", func() bool {
		response, err := web.Get("http://" + b.ip + ":8848/livez")
		return err == nil && response.Body.Close() == nil
	})
}

// kill ends the proxy with SIGKILL, if it runs.
func (b *balancer) kill() {
	if b.cmd != nil {
		b.must(b.cmd.Process.Kill())
		_ = b.cmd.Wait() // returns an error, since the process was killed
		b.cmd = nil
	}
}

// provider is a client on a machine of its own, with one instance at the address of that machine.
type provider struct {
	*client
	*visit
}

// newProvider starts the provider with a number from 0, and registers its instance.
func newProvider(l *lab, number int, driver, servers string, inst Instance, env ...string) *provider {
	m := l.machine(firstProviderMachine + number)
	p := &provider{}
	l.on(m, func() { p.client = l.client(fmt.Sprint("provider ", m.ip), driver, servers, env...) })
	inst.IP = m.ip
	p.visit = p.enter(inst)
	return p
}

// newProviders starts three providers for each member behind the proxy. All but the first few use the last driver.
func (b *balancer) newProviders(drivers []string, inst Instance, env ...string) (all []*provider) {
	for n := range 3 * len(b.hosts) {
		all = append(all, newProvider(b.lab, n, drivers[min(n, len(drivers)-1)], b.ip+":8848", inst, env...))
	}
	return all
}

// connectionsOf returns the open connections with which providers have registered, by the address of the instance.
func (l *lab) connectionsOf(providers []*provider) map[string]opsv1.Client {
	var clients opsv1.Clients
	l.hosts[0].ask("/rollcall/v1/clients", url.Values{"protocol": {"grpc"}, "limit": {"1000"}}, &clients)
	found := map[string]opsv1.Client{}
	for _, c := range clients.Clients {
		if c.Recalled || c.Address == "" || len(c.Instances) == 0 {
			continue
		}
		addr := addrOf(c.Instances[0].IP, c.Instances[0].Port)
		if slices.ContainsFunc(providers, func(p *provider) bool { return p.addr() == addr }) {
			found[addr] = c
		}
	}
	return found
}

// restart kills the proxy, starts it after a time, and waits until all providers have registered again.
// pass lets time go by.
func (b *balancer) restart(providers []*provider, down time.Duration, pass func(time.Duration)) {
	before := b.connectionsOf(providers)
	b.t.Logf("%s the proxy is killed for %v", time.Now().Format(timeOfDay), down)
	b.record.Add(listtest.Fault{What: fmt.Sprint("the proxy is killed for ", down)})
	b.kill()
	pass(down)
	b.start()
	eventually(b.t, settleLimit, "new connections of all providers", func() bool {
		pass(lookEvery)
		renewed := 0
		for addr, c := range b.connectionsOf(providers) {
			if c.ID != before[addr].ID {
				renewed++
			}
		}
		return renewed == len(providers)
	})
}

// awaitSteady waits until all lists have some providers. From then on, no list may lack one.
func (l *lab) awaitSteady(providers []*provider) {
	for _, p := range providers {
		eventually(l.t, settleLimit, p.addr()+" in all lists", func() bool {
			return !slices.ContainsFunc(l.record.Differences(), func(d listtest.Difference) bool { return d.Provider == p.provider() })
		})
		l.record.Add(listtest.Steady{Provider: p.provider()})
	}
}
