package years

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// testCluster is three members with one log in memory.
type testCluster struct {
	t     *testing.T
	began time.Time

	mu sync.Mutex // guards the fields below and the backlogs, and is held while an entry is applied
	// members has the leader, a follower that is cut off now and then, and one that restarts. The first two run for
	// all ten years.
	members [3]*member
	index   uint64   // of the last entry
	sent    []string // the notifications that the test has not looked at
}

// The places in [testCluster.members].
const (
	leader = iota
	cutOff
	restarting
)

type entry struct {
	data  []byte
	index uint64
	at    int64
}

var errNoLeader = errors.New("the member is cut off")

// logTime returns the time on the log clock, which begins with the cluster.
func (c *testCluster) logTime() int64 { return 1 + time.Since(c.began).Milliseconds() }

// commit applies a command on all members that are not cut off, and returns the result of its proposer.
func (c *testCluster) commit(proposer *member, data []byte) (result command.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !proposer.HasLeader() {
		return command.Result{Pending: true, Err: errNoLeader}
	}
	c.index++
	e := entry{data: data, index: c.index, at: c.logTime()}
	for _, m := range c.members {
		switch {
		case !m.HasLeader():
			m.backlog = append(m.backlog, e)
		case m == proposer:
			result = m.apply(e)
		default:
			m.apply(e)
		}
	}
	return result
}

func (m *member) apply(e entry) command.Result {
	result, _ := m.table.Apply(e.data, e.index, e.at).(command.Result)
	if result.Unreadable {
		m.cluster.t.Errorf("%s cannot read entry %d: %v", m.run.Member, e.index, result.Err)
	}
	return result
}

// cut takes the leader away from a member.
func (c *testCluster) cut(m *member) { m.cutAt.Store(new(time.Now())) }

// heal lets a member catch up, with the entries that it lacks or with a snapshot.
func (c *testCluster) heal(m *member, bySnapshot bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if bySnapshot {
		c.installSnapshot(m)
	} else {
		for _, e := range m.backlog {
			m.apply(e)
		}
	}
	m.backlog = nil
	m.cutAt.Store(nil)
}

// restart replaces the member that restarts by its next run, which starts from a snapshot.
func (c *testCluster) restart() {
	former := c.members[restarting]
	former.rest()
	next := c.newMember(restarting, former.run.Epoch+1, former.disk)
	c.mu.Lock()
	c.installSnapshot(next)
	c.members[restarting] = next
	c.mu.Unlock()
	next.open()
	next.wake()
}

// installSnapshot gives a member the state of the leader. The caller holds mu.
func (c *testCluster) installSnapshot(m *member) {
	write, err := c.members[leader].table.Snapshot()
	c.must(err)
	install, err := m.table.Restore(bytes.NewReader(c.written(write)))
	c.must(err)
	install()
}

// written returns what a function writes. The function may be nil.
func (c *testCluster) written(write func(io.Writer) error) []byte {
	var data bytes.Buffer
	if write != nil {
		c.must(write(&data))
	}
	return data.Bytes()
}

func (c *testCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.fatalf("%v", err)
	}
}

func (c *testCluster) fatalf(format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf("day %.3f: "+format, append([]any{time.Since(c.began).Hours() / 24}, args...)...)
}

// RoundTrip is the receiver of notifications.
func (c *testCluster) RoundTrip(r *http.Request) (*http.Response, error) {
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent = append(c.sent, string(body))
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

// takeNotifications returns the bodies of the notifications since the last call.
func (c *testCluster) takeNotifications() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	text := strings.Join(c.sent, "\n")
	c.sent = nil
	return text
}

// A member is the log of all its components.

func (m *member) HasLeader() bool { return m.cutAt.Load() == nil }
func (m *member) IsLeader() bool  { return m.place == leader }
func (m *member) LogTime() int64  { return m.cluster.logTime() }

func (*member) IsClustered() bool          { return true }
func (*member) CheckCommand(string) error  { return nil }
func (*member) SyncOthers(context.Context) {}

func (m *member) Self() registry.MemberRun {
	if !m.isOpen.Load() {
		return registry.MemberRun{}
	}
	return m.run
}

func (m *member) Sync(context.Context) error {
	if !m.HasLeader() {
		return errNoLeader
	}
	return nil
}

func (m *member) Propose(_ context.Context, data []byte) (any, error) {
	result := m.cluster.commit(m, data)
	return result.Value, result.Err
}

func (m *member) ProposeAll(_ context.Context, commands []registry.Command) []command.Result {
	results := make([]command.Result, len(commands))
	for i, c := range commands {
		data, err := registry.EncodeReplicated(c)
		if err != nil {
			m.cluster.t.Error(err)
			continue
		}
		results[i] = m.cluster.commit(m, data)
	}
	return results
}

func (m *member) HasClient(_ context.Context, connection registry.Owner) (hasClient, isKnown bool) {
	for _, other := range m.cluster.members {
		if other.Self() == connection.Run {
			isKnown = m.HasLeader() && other.HasLeader()
			return isKnown && other.replica.HasClient(connection.Client), isKnown
		}
	}
	return false, true
}

// peers implements [cluster.Peers] for a member.
type peers struct{ *member }

func (p peers) LeaderTerm() uint64 {
	if p.IsLeader() {
		return 1
	}
	return 0
}

func (p peers) Members() (list []cluster.Member) {
	for _, m := range p.cluster.members {
		seen := time.Now()
		if cutAt := m.cutAt.Load(); cutAt != nil {
			seen = *cutAt
		}
		list = append(list, cluster.Member{Run: m.run, Self: m == p.member, Seen: seen})
	}
	return list
}

// Call answers that the member has received no heartbeats and misses no clients. Heartbeats go to the leader.
func (p peers) Call(_ context.Context, _, path string, _ []byte) ([]byte, error) {
	if path == "heard" {
		return fmt.Appendf(nil, `{"running": %d}`, p.cluster.logTime()), nil
	}
	return []byte("[]"), nil
}

func (p peers) Propose(ctx context.Context, _ uint64, commands []registry.Command) error {
	p.ProposeAll(ctx, commands)
	return nil
}

func (*member) LagCorrection(context.Context) (func(int64) int64, error) { return nil, nil }
