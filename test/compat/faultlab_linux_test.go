package compat

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/listtest"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

// lab is a server or a cluster with login. Each member has a network namespace of its own. The
// namespace of the test routes and filters the packets of all, and has the clients without a machine.
type lab struct {
	t        *testing.T
	commands map[string][]string // of the drivers, by name
	machines map[int]labMachine  // by number; the members are the first
	hosts    []*labHost
	record   *listtest.Judge
	rules    int // number of the last nftables table
}

// labMachine is a network namespace with one address.
type labMachine struct {
	ip      string
	network *os.File
}

// labHost is the machine of one member.
type labHost struct {
	*server
	labMachine
	name    string
	onStart func() // called before each start
}

const (
	labMembers   = 3
	labNamespace = "team-a"
	clusterPort  = "7848"
)

// newLab starts the members with further flags, and creates the user sdk. One member is a standalone
// server. The process must have an empty network namespace.
func newLab(t *testing.T, programs prepared, members int, flags ...string) *lab {
	l := &lab{t: t, commands: programs.Commands, machines: map[int]labMachine{}, record: listtest.New()}
	t.Cleanup(func() { l.record.Keep(t.Failed(), t.Logf) })
	l.run("ip", "link", "set", "lo", "up")
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0o600); err != nil {
		t.Fatal(err)
	}
	secret := secretFile(t)
	var servers []*server
	for n := range members {
		h := &labHost{labMachine: l.machine(n + 1), name: fmt.Sprint("member ", n+1), onStart: func() {}}
		l.hosts = append(l.hosts, h)
		h.server = &server{t: t, addr: h.ip + ":8848", process: processtest.New(t)}
		h.process.Binary = programs.Binary
		h.process.Env = []string{"ROLLCALL_ADMIN_PASSWORD=" + adminPassword}
		h.process.Flags = append([]string{
			"--listen", h.addr, "--data-dir", filepath.Join(t.TempDir(), "data"), "--auth", "on", "--login-token-ttl", "240h",
		}, flags...)
		if members > 1 {
			h.process.Flags = append(h.process.Flags, "--cluster-listen", h.ip+":"+clusterPort, "--cluster-secret-file", secret)
		}
		if n > 0 {
			h.process.Flags = append(h.process.Flags, "--join", l.hosts[0].ip+":"+clusterPort)
		}
		l.start(h)
		h.process.Await()
		h.logIn()
		servers = append(servers, h.server)
	}
	if members > 1 {
		awaitVoters(t, servers)
	}
	first := l.hosts[0]
	first.call("POST", "/rollcall/v1/users", url.Values{"name": {"sdk"}, "password": {userPassword}})
	first.call("POST", "/rollcall/v1/roles", url.Values{"role": {"sdks"}, "user": {"sdk"}})
	first.call("POST", "/rollcall/v1/permissions", url.Values{"role": {"sdks"}, "resource": {labNamespace + ":*:*"}, "action": {"rw"}})
	return l
}

// labIP returns the address of a machine. It is from the range that is reserved for tests of networks.
func labIP(number int) string { return fmt.Sprintf("198.18.%d.2", number) }

// machine returns the machine with a number. The first call creates it, with a link to the namespace of the test.
func (l *lab) machine(number int) labMachine {
	if m, ok := l.machines[number]; ok {
		return m
	}
	m := labMachine{ip: labIP(number)}
	router := fmt.Sprintf("198.18.%d.1", number)
	link := fmt.Sprint("machine", number)
	l.onOwnThread(func() {
		l.must(unix.Unshare(unix.CLONE_NEWNET))
		m.network = l.threadNetwork()
	})
	l.t.Cleanup(func() { _ = m.network.Close() })
	l.run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), m.network.Fd()))
	l.run("ip", "address", "add", router+"/24", "dev", link)
	l.run("ip", "link", "set", link, "up")
	l.on(m, func() {
		l.run("ip", "address", "add", m.ip+"/24", "dev", "eth0")
		l.run("ip", "link", "set", "lo", "up")
		l.run("ip", "link", "set", "eth0", "up")
		l.run("ip", "route", "add", "default", "via", router)
	})
	l.machines[number] = m
	return m
}

// client starts a driver that logs in as the user sdk. role begins its name.
func (l *lab) client(role, driver, servers string, env ...string) *client {
	env = append([]string{"SDK_USERNAME=sdk", "SDK_PASSWORD=" + userPassword}, env...)
	c := startClient(l.t, fmt.Sprintf("%s (%s)", role, driver), l.commands[driver], servers, labNamespace, env...)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.record = l.record
	return c
}

const labGroup = "DEFAULT_GROUP"

func labInstance(service, ip string, port int) Instance {
	return Instance{Service: service, Group: labGroup, Cluster: "DEFAULT", IP: ip, Port: port, Weight: 1, Enabled: true, Healthy: true}
}

// removals returns the removals of instances of a service that the members have recorded. All members must run.
func (l *lab) removals(service string) []opsv1.Event {
	query := place{namespace: labNamespace, service: service}.params()
	query.Set("kind", "removed")
	query.Set("limit", "1000")
	var history opsv1.History
	l.hosts[0].ask("/rollcall/v1/history", query, &history)
	if len(history.Unanswered) > 0 {
		l.t.Errorf("the history is incomplete: %+v", history.Unanswered)
	}
	return history.Events
}

// start starts the member of a host, and does not wait for it.
func (l *lab) start(h *labHost) {
	h.onStart()
	l.on(h.labMachine, h.process.Start)
}

// on calls do so that the processes that it starts run on a machine.
func (l *lab) on(m labMachine, do func()) {
	l.onOwnThread(func() {
		l.must(unix.Setns(int(m.network.Fd()), unix.CLONE_NEWNET))
		do()
	})
}

// onOwnThread calls do, which may change the network namespace of its thread. If do ends the test,
// the thread stays locked and ends too.
func (l *lab) onOwnThread(do func()) {
	runtime.LockOSThread()
	before := l.threadNetwork()
	defer before.Close()
	do()
	l.must(unix.Setns(int(before.Fd()), unix.CLONE_NEWNET))
	runtime.UnlockOSThread()
}

func (l *lab) threadNetwork() *os.File {
	network, err := os.Open("/proc/thread-self/ns/net")
	l.must(err)
	return network
}

// drop discards the packets that match one of some nftables expressions, until restore is called.
// hook is forward for the packets between members, and prerouting for all that members send.
func (l *lab) drop(hook string, matches ...string) (restore func()) {
	l.rules++
	table := fmt.Sprint("ip fault", l.rules)
	script := []string{"add table " + table, fmt.Sprintf("add chain %s packets { type filter hook %s priority 0; }", table, hook)}
	for _, match := range matches {
		script = append(script, fmt.Sprintf("add rule %s packets %s drop", table, match))
	}
	l.run("nft", strings.Join(script, "; "))
	return func() { l.run("nft", "delete table "+table) }
}

// unready says which member reports a problem; empty if none does.
func (l *lab) unready() string {
	for _, h := range l.hosts {
		response, err := (&http.Client{Timeout: 2 * time.Second}).Get("http://" + h.addr + "/readyz?strict")
		if err != nil {
			return fmt.Sprintf("%s: %v", h.name, err)
		}
		body, _ := io.ReadAll(response.Body) // a part of it is not "ok" either
		_ = response.Body.Close()
		if strings.TrimSpace(string(body)) != "ok" {
			return fmt.Sprintf("%s: %s", h.name, body)
		}
	}
	return ""
}

// newWeb returns an HTTP client with connections of its own, which does not wait long for a member.
func newWeb() *http.Client {
	return &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{}}
}

// try sends a request as the administrator, and returns the body of an answer with the status 200.
func (h *labHost) try(ctx context.Context, web *http.Client, method, path string, params url.Values) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+h.addr+path+"?"+params.Encode(), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+h.token)
	response, err := web.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %s: %s", h.name, response.Status, body)
	}
	return body, err
}

// addresses returns the addresses for clients, separated by commas.
func (l *lab) addresses() string {
	var all []string
	for _, h := range l.hosts {
		all = append(all, h.addr)
	}
	return strings.Join(all, ",")
}

func (l *lab) run(name string, args ...string) {
	l.t.Helper()
	execute(l.t, name, args...)
}

func (l *lab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}
