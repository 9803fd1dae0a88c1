//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// load is a set of clients that use all members while a test breaks some of them. Its
// instances never end, so none of them may be missing from any list at any time. No
// durable change that a member has acknowledged may be lost.
type load struct {
	t       *testing.T
	members []*member
	live    []string // addresses of the instances of the service "orders"
	record  *listtest.Judge
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	stored []string // acknowledged namespaces
}

// startLoad registers clients over HTTP and gRPC, each of which knows all members, and
// begins to watch the lists of all members. It ends with [load.finish].
func startLoad(t *testing.T, members []*member) *load {
	t.Helper()
	l := &load{t: t, members: members, record: listtest.New()}
	t.Cleanup(func() { l.record.Keep(t.Failed(), t.Logf) })
	l.ctx, l.cancel = context.WithCancel(context.Background())
	t.Cleanup(func() { l.cancel(); l.running.Wait() })
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for i := range members {
		order := slices.Concat(members[i:], members[:i]) // each client begins at another member
		for n, protocol := range []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP} {
			ip := members[0].neighbour(20 + 2*i + n)
			if _, err := connect(t, protocol, order...).Register(ctx, rollcall.Service{Name: "orders"}, rollcall.NewInstance(ip, 80)); err != nil {
				t.Fatal(err)
			}
			l.live = append(l.live, ip)
			provider := recordRegistration(l.record, "orders", ip, protocol)
			l.record.Add(listtest.Steady{Provider: provider})
		}
	}
	for _, m := range members {
		until(t, "all instances at "+m.IP, func() bool {
			hosts, err := m.hosts("orders")
			return err == nil && !slices.ContainsFunc(l.live, func(ip string) bool { return !slices.Contains(hosts, ip) })
		})
		l.subscribe(ctx, m)
		l.running.Go(func() { l.look(m) })
	}
	l.running.Go(l.store)
	return l
}

// recordRegistration records that the provider at an address has registered.
func recordRegistration(record *listtest.Judge, service, address string, protocol rollcall.Protocol) listtest.Provider {
	p := listtest.Provider{Service: service, Name: address}
	entries := []listtest.Entry{{Provider: address, Address: address}}
	record.Add(
		listtest.Request{Provider: p, Op: listtest.Register, Entries: entries, HTTP: protocol == rollcall.HTTP},
		listtest.Answer{Provider: p, OK: true})
	return p
}

// recordList records a list of the service "orders". It leaves the health out: the tests run side by side, so a
// client may return late enough to be unhealthy.
func (l *load) recordList(observer string, ips []string) {
	list := listtest.List{Observer: observer, Service: "orders"}
	for _, ip := range ips {
		list.Entries = append(list.Entries, listtest.Entry{Provider: ip, Address: ip})
	}
	l.record.Add(list)
}

func ipsOf(list *rollcall.Snapshot) (ips []string) {
	for i := range list.All() {
		ips = append(ips, i.IP)
	}
	return ips
}

// reportFindings fails the test with the first findings of a record.
func reportFindings(t *testing.T, record *listtest.Judge) {
	t.Helper()
	findings := record.Findings()
	for _, f := range findings[:min(len(findings), 20)] {
		t.Error(record.Explain(f))
	}
}

// look lists the instances at a member again and again.
func (l *load) look(m *member) {
	l.record.Add(listtest.Observer{Name: m.IP, Machine: m.IP})
	every := time.NewTicker(100 * time.Millisecond)
	defer every.Stop()
	for l.ctx.Err() == nil {
		if hosts, err := m.hosts("orders"); err == nil {
			l.recordList(m.IP, hosts)
		}
		select {
		case <-l.ctx.Done():
		case <-every.C:
		}
	}
}

// subscribe records the lists that a subscriber of one member sees.
func (l *load) subscribe(ctx context.Context, m *member) {
	l.t.Helper()
	w, err := connect(l.t, rollcall.GRPC, m).Watch(ctx, rollcall.Service{Name: "orders"})
	if err != nil {
		l.t.Fatal(err)
	}
	w.OnUpdate(func(u rollcall.Update) { l.recordList("the subscriber of "+m.IP, ipsOf(u.Snapshot)) })
}

// store creates namespaces at random members and records those that are acknowledged.
func (l *load) store() {
	every := time.NewTicker(50 * time.Millisecond)
	defer every.Stop()
	for n := 0; l.ctx.Err() == nil; n++ {
		id := fmt.Sprint("stored-", n)
		if l.members[rand.IntN(len(l.members))].createNamespaceWith(&hastyCaller, id) {
			l.mu.Lock()
			l.stored = append(l.stored, id)
			l.mu.Unlock()
		}
		select {
		case <-l.ctx.Done():
		case <-every.C:
		}
	}
}

// awaitStored waits until another durable change is acknowledged.
func (l *load) awaitStored(when string) {
	l.t.Helper()
	count := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.stored)
	}
	before := count()
	until(l.t, "a durable change is stored "+when, func() bool { return count() > before })
}

// finish ends the load and checks what it has recorded. All members must run.
func (l *load) finish() {
	l.t.Helper()
	l.cancel()
	l.running.Wait()
	for _, m := range l.members {
		l.awaitNamespaces(m)
	}
	reportFindings(l.t, l.record)
	l.t.Logf("%d acknowledged namespaces are at all members", len(l.stored))
}

// awaitNamespaces waits until a member has all acknowledged namespaces. The load must have ended.
func (l *load) awaitNamespaces(m *member) {
	l.t.Helper()
	until(l.t, "all acknowledged namespaces at "+m.IP, func() bool {
		have, err := m.namespaces()
		return err == nil && !slices.ContainsFunc(l.stored, func(id string) bool { return !have[id] })
	})
}

// neighbour returns an address in the members' network.
func (m *member) neighbour(n int) string {
	return fmt.Sprint(m.IP[:strings.LastIndexByte(m.IP, '.')+1], n)
}

// send sends a request to a member and returns its answer.
func (m *member) send(client *http.Client, method, path string) (status int, body []byte, err error) {
	request, err := http.NewRequest(method, "http://"+m.address()+path, http.NoBody)
	if err != nil {
		return 0, nil, err
	}
	m.authorize(request)
	answer, err := client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	body, err = io.ReadAll(answer.Body)
	return answer.StatusCode, body, err
}

// authorize adds the administrator's access token to a request, if the member needs one.
func (m *member) authorize(request *http.Request) {
	if m.token != "" {
		request.Header.Set("Authorization", "Bearer "+m.token)
	}
}

// call is like send, but the status is 0 if there is no complete answer.
func (m *member) call(method, path string) (status int, body []byte) {
	status, body, err := m.send(&caller, method, path)
	if err != nil {
		return 0, nil
	}
	return status, body
}

// get reads the answer to a GET request, which must succeed, into to.
func (m *member) get(t *testing.T, path string, to any) {
	t.Helper()
	status, body := m.call(http.MethodGet, path)
	if err := json.Unmarshal(body, to); status != http.StatusOK || err != nil {
		t.Fatalf("GET %s at %s: status %d, %v: %s", path, m.IP, status, err, body)
	}
}

// newNamespace is the path of the call that creates a namespace.
const newNamespace = "/nacos/v1/console/namespaces?namespaceName=n&customNamespaceId="

// createNamespace reports whether a member has acknowledged a new namespace.
func (m *member) createNamespace(id string) bool { return m.createNamespaceWith(&caller, id) }

func (m *member) createNamespaceWith(client *http.Client, id string) bool {
	status, body, err := m.send(client, http.MethodPost, newNamespace+id)
	return err == nil && status == http.StatusOK && string(body) == "true"
}

// namesMissingLeader reports whether a member refuses a new namespace because there is no
// leader.
func (m *member) namesMissingLeader(id string) bool {
	status, body := m.call(http.MethodPost, newNamespace+id)
	return status == http.StatusInternalServerError && strings.Contains(string(body), "no leader")
}

// namespaces returns the IDs of the namespaces at a member.
func (m *member) namespaces() (map[string]bool, error) {
	status, text := m.call(http.MethodGet, "/nacos/v1/console/namespaces")
	var body struct{ Data []struct{ Namespace string } }
	if err := json.Unmarshal(text, &body); err != nil || status != http.StatusOK {
		return nil, fmt.Errorf("status %d: %w", status, err)
	}
	ids := map[string]bool{}
	for _, n := range body.Data {
		ids[n.Namespace] = true
	}
	return ids, nil
}

// hosts returns the addresses of the instances of a service at a member, sorted.
func (m *member) hosts(service string) ([]string, error) {
	status, text := m.call(http.MethodGet, "/nacos/v1/ns/instance/list?serviceName="+service)
	var body struct{ Hosts []struct{ IP string } }
	if err := json.Unmarshal(text, &body); err != nil || status != http.StatusOK {
		return nil, fmt.Errorf("status %d: %w", status, err)
	}
	ips := make([]string, len(body.Hosts))
	for i, h := range body.Hosts {
		ips[i] = h.IP
	}
	slices.Sort(ips)
	return ips, nil
}

// connect returns an SDK client of some members.
func connect(t *testing.T, protocol rollcall.Protocol, members ...*member) *rollcall.Client {
	t.Helper()
	var servers []string
	for _, m := range members {
		servers = append(servers, m.address())
	}
	options := []rollcall.Option{
		rollcall.WithServers(servers...), rollcall.WithProtocol(protocol), rollcall.WithLogger(slog.New(slog.DiscardHandler)),
		rollcall.WithEmptyProtection(0), // it would hide a wrong list of the servers
	}
	if password := members[0].Password; password != "" {
		options = append(options, rollcall.WithUserPassword("nacos", password))
	}
	c, err := rollcall.New(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}
