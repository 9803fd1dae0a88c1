package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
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
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// This file runs the sites of several data centres in virtual time. They require logins, and ask each
// other over HTTP.

// company is a set of data centres in one network.
type company struct {
	t         *testing.T
	net       *peertest.Network
	centres   []*centre
	tokenFile string
	servers   sync.WaitGroup
	linkBytes atomic.Int64 // sent and received by connections between centres
	// removed is the first removal of a local instance that another site has caused.
	removed breach
}

// centre is one site: a standalone server or a cluster. Its fields belong to the goroutine of the test.
type centre struct {
	company *company
	name    string
	members []*centreMember
	// configure changes the settings of the next starts.
	configure func(*Config)
	// earlierRelease makes the members answer other sites like a release without sites.
	earlierRelease atomic.Bool
}

// centreMember is one server of a centre.
type centreMember struct {
	centre *centre
	name   string
	dir    string
	host   *peertest.Host
	stop   context.CancelFunc // nil while the server is down
	ready  atomic.Pointer[components]
}

// inCompany runs a test in virtual time.
func inCompany(t *testing.T, test func(*testing.T, *company)) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		co := &company{t: t, net: peertest.New(), tokenFile: filepath.Join(t.TempDir(), "token")}
		co.writeToken("none")
		t.Cleanup(func() {
			for _, c := range co.centres {
				for _, m := range c.members {
					m.abandon()
				}
			}
			co.servers.Wait()
			time.Sleep(time.Minute) // for goroutines of the Raft library that wait for a timeout
		})
		test(t, co)
		if err := co.removed.err(); err != nil {
			t.Error(err)
		}
	})
}

func (co *company) writeToken(token string) {
	if err := os.WriteFile(co.tokenFile, []byte(token), 0o600); err != nil {
		co.t.Fatal(err)
	}
}

// add returns a centre whose servers do not run yet.
func (co *company) add(name string, members int) *centre {
	c := &centre{company: co, name: name, configure: func(*Config) {}}
	for i := range members {
		c.members = append(c.members, &centreMember{centre: c, name: fmt.Sprint(name, i), dir: filepath.Join(co.t.TempDir(), "data")})
	}
	co.centres = append(co.centres, c)
	return c
}

// startPrimary starts a centre, and makes the token with which others follow it.
func (co *company) startPrimary(name string, members int) *centre {
	c := co.add(name, members)
	c.start()
	c.issueToken("sites")
	return c
}

// startFollower starts a centre that follows another, and waits for its copy.
func (co *company) startFollower(name string, members int, primary *centre) *centre {
	c := co.add(name, members)
	c.configure = primary.followed
	c.start()
	c.awaitLink(opsv1.LinkCurrent)
	return c
}

// to selects the connections from one centre to another.
func (c *centre) to(other *centre) peertest.Match {
	return func(from, to string) bool {
		return strings.HasPrefix(from, c.name) && strings.HasPrefix(to, other.name)
	}
}

// link selects the connections between two centres, in both directions.
func (c *centre) link(other *centre) peertest.Match {
	return func(from, to string) bool { return c.to(other)(from, to) || other.to(c)(from, to) }
}

// await waits until a check returns nil, for at most three minutes.
func (co *company) await(check func() error) {
	co.t.Helper()
	for limit := time.Now().Add(3 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(limit) {
			co.t.Fatalf("%s BROKEN: %v", simTime(), err)
		}
	}
}

func (c *centre) urls() (urls []string) {
	for _, m := range c.members {
		urls = append(urls, "http://"+m.name+":8848")
	}
	return urls
}

// followed makes a server follow c.
func (c *centre) followed(cfg *Config) { cfg.Sites.Follow = c.urls() }

// start starts the servers that are down, and waits until all are ready.
func (c *centre) start() {
	c.company.t.Helper()
	for _, m := range c.members {
		if m.stop == nil {
			m.start()
		}
	}
	c.company.await(func() error {
		if len(c.running()) < len(c.members) || c.leader() == nil {
			return fmt.Errorf("the servers of %s are not ready", c.name)
		}
		return nil
	})
}

func (c *centre) kill() {
	for _, m := range c.members {
		m.kill()
	}
}

// restart kills all servers, and starts them with other settings.
func (c *centre) restart(configure func(*Config)) {
	c.company.t.Helper()
	c.kill()
	c.configure = configure
	c.start()
}

func (m *centreMember) start() {
	c := m.centre
	co := m.centre.company
	cfg := DefaultConfig()
	cfg.DataDir = m.dir
	cfg.Advertise = m.name + ":8848"
	cfg.Auth.Enabled = true
	cfg.Auth.AdminPassword = "the password of " + c.name
	cfg.Sites.Name = c.name
	cfg.Sites.TokenFile = co.tokenFile
	cfg.Sites.PlainText = true
	if len(c.members) > 1 {
		cfg.Cluster = ClusterConfig{Listen: m.name + ":1", Secret: "none", Expect: len(c.members)}
		for _, other := range c.members {
			cfg.Cluster.Join = append(cfg.Cluster.Join, other.name+":1")
		}
	}
	c.configure(&cfg)
	ctx, cancel := context.WithCancel(context.Background())
	log := slog.New(slog.NewTextHandler(memberLog{ctx: ctx, member: m}, &slog.HandlerOptions{Level: slog.Level(*simLevel)}))
	server, err := New(cfg, log)
	if err != nil {
		co.t.Fatal(err)
	}
	host := co.net.Host(m.name + ":1")
	m.host = host
	m.stop = cancel
	var parts *components
	server.network = host
	server.platform = &simulation{
		sink:   co,
		adapt:  func(p *components) { parts = p },
		listen: func(ctx context.Context) error { return m.serveHTTP(ctx, host, parts) },
	}
	server.dialSite = func(ctx context.Context, _, address string) (net.Conn, error) {
		conn, err := host.Dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return countedConn{Conn: conn, bytes: &co.linkBytes}, nil
	}
	co.servers.Go(func() {
		if err := server.Run(ctx); err != nil && ctx.Err() == nil {
			co.t.Errorf("%s BROKEN: %s stopped: %v", simTime(), m.name, err)
		}
	})
	co.servers.Go(func() {
		select {
		case <-server.Ready():
			m.ready.Store(parts)
			<-ctx.Done()
			m.ready.CompareAndSwap(parts, nil)
		case <-ctx.Done():
		}
	})
}

// serveHTTP answers other sites until ctx ends.
func (m *centreMember) serveHTTP(ctx context.Context, host *peertest.Host, parts *components) error {
	var conns sync.WaitGroup
	defer conns.Wait()
	defer func() { <-ctx.Done() }()
	listener, err := host.Listen(ctx, m.name+":8848")
	if err != nil {
		return nil // the host has crashed
	}
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	for {
		conn, err := listener.Accept()
		if err != nil {
			return nil // the listener is closed
		}
		if m.centre.earlierRelease.Load() {
			conns.Go(func() { answerNotFound(conn) })
			continue
		}
		conns.Go(func() { parts.http.ServeConn(ctx, conn, nil) })
	}
}

func answerNotFound(conn net.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_, _ = conn.Read(make([]byte, 4<<10))
	_ = (&http.Response{StatusCode: http.StatusNotFound, ProtoMajor: 1, ProtoMinor: 1, Close: true}).Write(conn)
}

// kill ends the server like SIGKILL; see [simMachine.kill].
func (m *centreMember) kill() {
	if m.stop == nil {
		return
	}
	dir := m.copyDir()
	m.abandon()
	m.dir = dir
}

func (m *centreMember) copyDir() string {
	t := m.centre.company.t
	synctest.Wait() // no write is in progress
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(dir, os.DirFS(m.dir)); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return dir
}

func (m *centreMember) abandon() {
	if m.stop != nil {
		m.ready.Store(nil)
		m.host.Crash()
		m.stop()
		m.stop = nil
	}
}

// memberLog writes the log of a server to the test until ctx ends.
type memberLog struct {
	ctx    context.Context
	member *centreMember
}

func (l memberLog) Write(line []byte) (int, error) {
	if l.ctx.Err() == nil {
		fmt.Fprintf(l.member.centre.company.t.Output(), "  %s: %s", l.member.name, line)
	}
	return len(line), nil
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return c.Conn.Write(p)
}

// Emit implements [registry.Sink].
func (co *company) Emit(e *registry.Event) {
	if (e.Kind == registry.InstanceRemoved || e.Kind == registry.OwnerRemoved) && e.Cause.API == "site" && !naming.IsCopier(e.Owner) {
		co.removed.reportf("the local instance %s of %s was removed: %v", e.Instance.IP, e.Service.Name, e.Cause)
	}
}

// running returns the servers that answer clients. It is safe for concurrent use.
func (c *centre) running() (servers []*components) {
	for _, m := range c.members {
		if parts := m.ready.Load(); parts != nil {
			servers = append(servers, parts)
		}
	}
	return servers
}

// any returns a server that answers clients.
func (c *centre) any() *components { return c.running()[0] }

func (c *centre) leader() *centreMember {
	for _, m := range c.members {
		if parts := m.ready.Load(); parts != nil && parts.log.IsLeader() {
			return m
		}
	}
	return nil
}

func (c *centre) must(err error) {
	c.company.t.Helper()
	if err != nil {
		c.company.t.Fatalf("%s: %v", c.name, err)
	}
}

// issueToken makes a token with the permission to follow, and gives it to all centres.
func (c *centre) issueToken(name string) {
	c.company.t.Helper()
	token, _, err := c.any().users.service.CreateToken(context.Background(), command.Cause{}, name, []auth.Grant{{Resource: auth.FollowResource, Action: "r"}}, 0)
	c.must(err)
	c.company.writeToken(token)
}

func centreKey(dataID string) catalog.Key {
	return catalog.Key{Namespace: "prod", Group: "DEFAULT_GROUP", DataID: dataID}
}

func publishing(dataID, content string) catalog.Change {
	return catalog.Change{Key: centreKey(dataID), Content: content}
}

func deleting(dataID string) catalog.Change {
	return catalog.Change{Key: centreKey(dataID), Action: catalog.Delete}
}

// tryWrite makes one atomic change. It is safe for concurrent use.
func (c *centre) tryWrite(changes ...catalog.Change) error {
	servers := c.running()
	if len(servers) == 0 {
		return errors.New("no server runs")
	}
	_, err := servers[0].configs.Write(context.Background(), configs.Request{Changes: changes, Author: catalog.Author{User: "author at " + c.name}})
	return err
}

func (c *centre) write(changes ...catalog.Change) {
	c.company.t.Helper()
	c.must(c.tryWrite(changes...))
}

// contents describes the current and gray versions of all configurations at one server.
func contents(server *components) string {
	var lines []string
	for _, config := range server.configs.ChangesSince(0).Configs {
		for _, v := range slices.Concat([]*catalog.Version{config.Current}, config.Gray) {
			if v != nil {
				lines = append(lines, fmt.Sprintf("%s%s=%.40s", config.Key.DataID, v.GrayName(), v.Content))
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, " ")
}

// awaitContents waits until all servers have the configurations that [contents] describes as want.
func (c *centre) awaitContents(want string) {
	c.company.t.Helper()
	c.company.await(func() error {
		for _, server := range c.running() {
			if got := contents(server); got != want {
				return fmt.Errorf("%s has %q, want %q", c.name, got, want)
			}
		}
		return nil
	})
}

// hasVersion reports whether a content is a current or earlier version of a configuration.
func (c *centre) hasVersion(dataID, content string) bool {
	return c.any().configs.Peek(centreKey(dataID)).WithMD5(catalog.Sum(content)) != nil
}

func (c *centre) status() opsv1.Sites { return c.any().site.Status(context.Background()) }

// awaitLink waits until the link of a follower has a state, and returns its detail.
func (c *centre) awaitLink(state string) (detail string) {
	c.company.t.Helper()
	c.company.await(func() error {
		l := c.status().Primary
		if l == nil || l.State != state {
			return fmt.Errorf("the link of %s is %+v, want %s", c.name, l, state)
		}
		detail = l.Detail
		return nil
	})
	return detail
}

// problems returns the kinds of the problems with other sites that the leader reports.
func (c *centre) problems() (kinds []string) {
	for _, p := range c.leader().ready.Load().site.Problems() {
		kinds = append(kinds, p.Kind)
	}
	return kinds
}

func (c *centre) awaitProblems(kinds ...string) {
	c.company.t.Helper()
	c.company.await(func() error {
		if c.leader() == nil {
			return fmt.Errorf("%s has no leader", c.name)
		}
		if got := c.problems(); !slices.Equal(got, kinds) {
			return fmt.Errorf("%s has the problems %v, want %v", c.name, got, kinds)
		}
		return nil
	})
}

// confirm does what `rollcall sites follow --yes` does, and returns the differences that it has shown.
func (c *centre) confirm() (differences []string) {
	c.company.t.Helper()
	plan, _, err := c.any().site.PlanFollowing(context.Background())
	c.must(err)
	_, err = c.any().site.Follow(context.Background(), "operator", plan.Epoch)
	c.must(err)
	c.awaitLink(opsv1.LinkCurrent)
	for _, d := range plan.Differences {
		text := d.Change + " " + strings.TrimPrefix(d.Name, "prod/DEFAULT_GROUP/")
		if d.OnlyHere {
			text += " (only here)"
		}
		differences = append(differences, text)
	}
	return differences
}

// confirmIfAsked confirms another history of the primary, unless the site has gone on by itself because
// nothing differed.
func (c *centre) confirmIfAsked() {
	c.company.t.Helper()
	time.Sleep(15 * time.Second) // the link is no longer that of the old history
	if l := c.status().Primary; l == nil || l.State != opsv1.LinkCurrent && l.State != opsv1.LinkBehind {
		c.awaitLink(opsv1.LinkWaiting)
		c.confirm()
	}
}

func (c *centre) promote(force bool) opsv1.SitePlan {
	c.company.t.Helper()
	var accepted confirm.Accepted
	if force {
		accepted = confirm.Everything()
	}
	plan, _, err := c.any().site.Promote(context.Background(), "operator", accepted, false)
	c.must(err)
	return plan
}

func (c *centre) backup() io.Reader {
	c.company.t.Helper()
	var file bytes.Buffer
	_, err := c.any().log.Backup(&file)
	c.must(err)
	return &file
}

// restore loads a backup into a running standalone server.
func (c *centre) restore(backup io.Reader) {
	c.company.t.Helper()
	_, err := c.any().log.Restore(backup)
	c.must(err)
}
