package sites

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// This file runs sites in memory and in virtual time. Each is one server whose disk is its list of commands.

// network connects the sites of one test. The URL of a site is "http://" and its host.
type network struct {
	t *testing.T

	mu      sync.Mutex
	running map[string]*process // by host
	cut     map[string]bool     // hosts that neither answer nor refuse
}

func inNetwork(t *testing.T, test func(*testing.T, *network)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		test(t, &network{t: t, running: map[string]*process{}, cut: map[string]bool{}})
	})
}

// machine is the place of a site. Its fields belong to the goroutine of the test.
type machine struct {
	*process
	net     *network
	host    string
	cluster string
	disk    [][]byte
	limits  configs.Config
}

// process is one run of a site.
type process struct {
	site     *Site
	store    *configs.Store
	accounts *auth.Accounts
	core     *naming.Core
	log      *memoryLog
	ctx      context.Context
	stop     func()
	// isOld makes the site answer like a release before v0.6.0, which names no generation.
	isOld atomic.Bool
}

type memoryLog struct {
	cluster string
	apply   func([]byte) command.Result

	mu      sync.Mutex
	entries [][]byte
}

func (l *memoryLog) Propose(_ context.Context, data []byte) (any, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = append(l.entries, data)
	result := l.apply(data)
	return result.Value, result.Err
}

func (*memoryLog) CheckCommand(string) error { return nil }

func (l *memoryLog) copy() [][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries)
}

func (*memoryLog) Sync(context.Context) error { return nil }
func (*memoryLog) SyncOthers(context.Context) {}
func (*memoryLog) IsLeader() bool             { return true }
func (*memoryLog) IsClustered() bool          { return false }
func (l *memoryLog) ClusterID() string        { return l.cluster }

type wallClock struct{}

func (wallClock) Now() command.Instant { return command.Instant{Wall: time.Now().UnixMilli()} }

// option changes the settings of one start.
type option func(*Config)

func following(hosts ...string) option {
	return func(c *Config) {
		for _, host := range hosts {
			c.Follow = append(c.Follow, "http://"+host)
		}
	}
}

func except(patterns ...string) option { return func(c *Config) { c.FollowExcept = patterns } }
func named(name string) option         { return func(c *Config) { c.Name = name } }
func ownAccounts(c *Config)            { c.FollowAccounts = false }

// add returns a machine with an empty disk that does not run yet.
func (n *network) add(host string) *machine {
	m := &machine{net: n, host: host, cluster: "cluster-" + host, limits: configs.DefaultConfig()}
	n.t.Cleanup(m.kill)
	return m
}

// start starts a new site, and gives it time to settle.
func (n *network) start(host string, options ...option) *machine {
	m := n.add(host)
	m.restart(options...)
	return m
}

// settle lets all sites notice the last change.
func settle() { time.Sleep(20 * time.Second) }

func (m *machine) restart(options ...option) {
	m.boot(options...)
	settle()
}

// boot starts the site from its disk, and returns at the moment at which it begins to serve.
func (m *machine) boot(options ...option) {
	t := m.net.t
	m.kill()
	cfg := DefaultConfig()
	cfg.Name = m.host
	for _, o := range options {
		o(&cfg)
	}
	events := &naming.EventRelay{}
	d := Domains{
		Configs: configs.NewState(m.limits), Accounts: auth.NewDirectory(),
		Registry: registry.NewStore(registry.DefaultConfig(), events), AccountsCopied: func(string) {},
	}
	state := NewState(cfg, func() Settings { return cfg.Settings("nacos") }, d)
	events.Open(state)
	accounts := auth.StateMachine{Directory: d.Accounts, Changed: func(auth.Change) { state.DataChanged() }}
	services := naming.NewStateMachine(d.Registry, wallClock{})
	log := &memoryLog{cluster: m.cluster, entries: slices.Clone(m.disk), apply: func(data []byte) command.Result {
		switch name := command.Name(data); {
		case strings.HasPrefix(name, CommandPrefix):
			return state.Apply(data, 0, 0)
		case strings.HasPrefix(name, auth.CommandPrefix):
			return accounts.Apply(data, 0, 0)
		case strings.HasPrefix(name, catalog.CommandPrefix):
			return d.Configs.Apply(data, 0, 0)
		}
		return services.Apply(data, 0, 0)
	}}
	for _, entry := range m.disk {
		log.apply(entry)
	}
	logger := slog.New(slog.NewTextHandler(t.Output(), nil)).With("host", m.host)
	p := &process{log: log, store: configs.New(d.Configs, log, configs.Unlimited{}, configs.Options{}), accounts: auth.NewAccounts(d.Accounts, log, time.Now)}
	p.core = naming.New(naming.DefaultConfig(), d.Registry, log, wallClock{}, namingHooks{state: state}, logger)
	client := &Client{http: &http.Client{Transport: m.net}}
	p.site = New(Deps{State: state, Log: log, Configs: p.store, Client: client, Now: time.Now, Logger: logger})
	m.process = p
	if len(m.disk) == 0 {
		m.change(&auth.CreateUser{Name: "nacos", Hash: "of " + m.host, Admin: true})
	}
	p.site.Start()

	ctx, cancel := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	p.ctx = ctx
	p.stop = func() {
		cancel()
		tasks.Wait()
	}
	m.net.mu.Lock()
	m.net.running[m.host] = p
	m.net.mu.Unlock()
	tasks.Go(func() { _ = p.site.Run(ctx) })
}

func (m *machine) kill() {
	m.net.mu.Lock()
	p := m.net.running[m.host]
	delete(m.net.running, m.host)
	m.net.mu.Unlock()
	if p != nil {
		p.stop()
		m.disk = p.log.copy()
	}
}

func (n *network) setCut(host string, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[host] = cut
}

// RoundTrip does what the route for [ChangesPath] does.
func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(time.Millisecond)
	n.mu.Lock()
	p := n.running[r.URL.Host]
	cut := n.cut[r.URL.Host]
	n.mu.Unlock()
	if cut {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	if p == nil {
		return nil, errors.New("connection refused")
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	var body bytes.Buffer
	err := p.answer(ctx, r.URL.Query().Get, &body)
	if ctx.Err() != nil {
		return nil, errors.New("connection reset")
	}
	if err != nil {
		return &http.Response{StatusCode: http.StatusBadRequest, Body: io.NopCloser(strings.NewReader(fmt.Sprintf(`{"error":%q}`, err)))}, nil
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(&body)}, nil
}

func (p *process) answer(ctx context.Context, param func(string) string, w io.Writer) error {
	req, err := ParseRequest(param)
	if err != nil {
		return err
	}
	if err := p.site.Admit(ctx, req); err != nil {
		return err
	}
	p.site.Await(ctx, req)
	answer, err := p.site.Changes(req)
	if err != nil {
		return err
	}
	if p.isOld.Load() {
		answer.head.Generation = 0
	}
	return answer.Encode(w)
}

func (m *machine) must(err error) {
	m.net.t.Helper()
	if err != nil {
		m.net.t.Fatalf("%s: %v", m.host, err)
	}
}

// mcpDataID returns the data ID of an MCP server's key in a group. Tests call it x.
func mcpDataID(group string) string { return strings.ReplaceAll(catalog.MCPDataIDs(group), "*", "0") }

func keyOf(name string) catalog.Key {
	group, dataID, hasGroup := strings.Cut(name, "/")
	if !hasGroup {
		group, dataID = "g", name
	}
	if dataID == "x" && catalog.MCPDataIDs(group) != "" {
		dataID = mcpDataID(group)
	}
	return catalog.Key{Namespace: "prod", Group: group, DataID: dataID}
}

// tryWrite makes one change of the form NAME=CONTENT. Without a content it deletes the key.
func (m *machine) tryWrite(text string) error {
	name, content, _ := strings.Cut(text, "=")
	change := catalog.Change{Key: keyOf(name), Content: content}
	if content == "" {
		change.Action = catalog.Delete
	}
	_, err := m.store.WriteOne(context.Background(), change, catalog.Author{})
	return err
}

func (m *machine) write(changes ...string) {
	m.net.t.Helper()
	for _, text := range changes {
		m.must(m.tryWrite(text))
		time.Sleep(10 * time.Millisecond)
	}
}

// change changes the accounts without the time that hashing a password takes.
func (m *machine) change(commands ...auth.Command) {
	m.net.t.Helper()
	for _, c := range commands {
		data, err := auth.EncodeChange(auth.Change{Command: c})
		m.must(err)
		_, err = m.log.Propose(context.Background(), data)
		m.must(err)
	}
}

func (m *machine) addToken(name string) error {
	_, _, err := m.accounts.CreateToken(context.Background(), command.Cause{}, name, []auth.Grant{{Resource: "*", Action: "r"}}, 0)
	return err
}

func (m *machine) want(what string, got any, want string) {
	m.net.t.Helper()
	if text := fmt.Sprint(got); text != want {
		m.net.t.Errorf("%s of %s:\n got %s\nwant %s", what, m.host, text, want)
	}
}

func (m *machine) wantIn(what string, got any, part string) {
	m.net.t.Helper()
	if text := fmt.Sprint(got); !strings.Contains(text, part) {
		m.net.t.Errorf("%s of %s: got %s, want a text with %q", what, m.host, text, part)
	}
}

func (m *machine) wantConfigs(want string) {
	m.net.t.Helper()
	var list []string
	for _, c := range m.store.ChangesSince(0).Configs {
		if c.Current != nil {
			dataID := c.Key.DataID
			if dataID == mcpDataID(c.Key.Group) {
				dataID = "x"
			}
			list = append(list, strings.TrimPrefix(c.Key.Group+"/"+dataID, "g/")+"="+c.Current.Content)
		}
	}
	slices.Sort(list)
	m.want("configurations", strings.Join(list, " "), want)
}

// wantAccounts checks the users and the tokens.
func (m *machine) wantAccounts(want string) {
	m.net.t.Helper()
	names := m.accounts.Users()
	for _, token := range m.accounts.MachineTokens() {
		names = append(names, "token:"+token.Name)
	}
	m.want("accounts", strings.Join(names, " "), want)
}

func (m *machine) status() opsv1.Sites { return m.site.Status(context.Background()) }

func (m *machine) wantLink(state string) {
	m.net.t.Helper()
	if l := m.status().Primary; l == nil || l.State != state {
		m.net.t.Errorf("the link of %s is %+v, want %s", m.host, l, state)
	}
}

func (m *machine) wantProblems(kinds ...string) {
	m.net.t.Helper()
	var got []string
	for _, p := range m.site.Problems() {
		got = append(got, p.Kind)
	}
	m.want("problems", got, fmt.Sprint(kinds))
}

// wantNoCopy checks that the site is not ready, and does not say that a key is not found.
func (m *machine) wantNoCopy() {
	m.net.t.Helper()
	m.want("the wait for a copy", m.store.AwaitsCopy(), "true")
	_, err := m.store.Read(context.Background(), keyOf("unknown"), &catalog.Client{})
	m.wantIn("read", err, "no copy of its primary site")
}

func (m *machine) plan() opsv1.SitePlan {
	m.net.t.Helper()
	plan, _, err := m.site.PlanFollowing(context.Background())
	m.must(err)
	return plan
}

func (m *machine) wantDifferences(plan opsv1.SitePlan, want ...string) {
	m.net.t.Helper()
	var got []string
	for _, d := range plan.Differences {
		got = append(got, d.Change+" "+strings.TrimPrefix(d.Name, "prod/g/"))
	}
	m.want("differences", strings.Join(got, ", "), strings.Join(want, ", "))
}

// confirm does what `rollcall sites follow --yes` does, and checks the differences that it shows.
func (m *machine) confirm(differences ...string) {
	m.net.t.Helper()
	plan := m.plan()
	m.wantDifferences(plan, differences...)
	_, err := m.site.Follow(context.Background(), "operator", plan.Epoch)
	m.must(err)
	settle()
	m.wantLink(opsv1.LinkCurrent)
}

func (m *machine) promote(force bool) opsv1.SitePlan {
	m.net.t.Helper()
	var accepted confirm.Accepted
	if force {
		accepted = confirm.Everything()
	}
	plan, _, err := m.site.Promote(context.Background(), "operator", accepted, false)
	m.must(err)
	settle()
	return plan
}

// namingHooks lets the state of a site guard the namespaces.
type namingHooks struct {
	naming.NoHooks
	state *State
}

func (h namingHooks) CheckNamespace(id string) error { return h.state.CheckNamespace(id) }
