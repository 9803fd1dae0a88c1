package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/fleet"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/load"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/workload"
)

// measureMembers measures what only a cluster has: the time until a change reaches subscribers
// of another member, until a new member has all data, until all members are ready after a
// crash, and until there is a new leader. It also compares the processor time of heartbeats and
// look-ups, of which no other member learns, with that on a standalone server.
func measureMembers(ctx context.Context, b *suite) ([]table, error) {
	c, err := b.newCluster(ctx, 3)
	if err != nil {
		return nil, err
	}
	defer c.end()
	t := table{name: "members", head: []string{"Measured", "median", "99 %"}}
	for _, measure := range []func(context.Context, *cluster) ([][]string, error){compareWithSingle, measureReach, measureJoin, measureRestart, measureElection} {
		rows, err := measure(ctx, c)
		if err != nil {
			return nil, err
		}
		t.rows = append(t.rows, rows...)
	}
	return []table{t}, nil
}

// compareWithSingle compares the processor time of heartbeats and look-ups on a member with
// that on a standalone server.
func compareWithSingle(ctx context.Context, c *cluster) (rows [][]string, err error) {
	b := c.suite
	single, err := b.newServer(ctx)
	if err != nil {
		return nil, err
	}
	defer single.end()
	for _, kind := range []string{"beat", "query"} {
		for _, p := range protocols() {
			work := workload.Config{Workload: kind, Protocol: p, Services: 100, Instances: 10, Connections: b.conns, Duration: b.length}
			results, err := b.run(ctx, work, b.rounds, single, c.members[1])
			if err != nil {
				return nil, err
			}
			name := fmt.Sprintf("processor time of %s over %s, beside a standalone server", kind, p)
			rows = append(rows, []string{name, fmt.Sprintf("%.2f", results[1].Process.CPUPerUnit/results[0].Process.CPUPerUnit), "-"})
		}
	}
	return rows, nil
}

// reachRate is the number of changes per second in measureReach, and of its services: each
// service changes once a second.
const reachRate = 500

// measureReach changes services through the first member, and measures the time until a
// subscriber of the last one has each change.
func measureReach(ctx context.Context, c *cluster) ([][]string, error) {
	progress("members: %d changes/s to subscribers of another member", reachRate)
	f := &fleet.Fleet{Name: "reach", Group: group, Services: reachRate, Size: 1, Owners: 1}
	rec := load.NewRecorder()
	times := rec.Series("change to receipt")
	to := c.members[len(c.members)-1].target
	receivers := make([]*receiver, f.Services)
	for n := range receivers {
		r := &receiver{rec: rec, times: times, begun: make([]atomic.Int64, 1024)}
		receivers[n] = r
		s, err := to.NewSubscriber(ctx, target.GRPC, r)
		if err != nil {
			return nil, err
		}
		defer s.Close()
		if err := s.Subscribe(f.Service(n), nil); err != nil {
			return nil, err
		}
	}
	const workers = 50
	sessions := make([]target.Session, workers)
	for n := range sessions {
		s, err := c.members[0].target.Dial(ctx, target.GRPC)
		if err != nil {
			return nil, err
		}
		defer s.Close()
		sessions[n] = s
	}
	loop := load.Loop{Workers: workers, Rate: reachRate, Warmup: 2 * time.Second, Duration: 10 * time.Second}
	out, err := loop.Run(ctx, rec, rec.Series("change to answer"), nil, func(_ context.Context, worker, n int) error {
		i := f.Service((n*workers + worker) % f.Services)
		revision := int64(n*workers+worker)/int64(f.Services) + 1
		receivers[i.N].begun[revision].Store(rec.Now())
		return sessions[worker].Register(fleet.Instance{Service: i, Revision: revision})
	})
	if err = errors.Join(err, out.Fault); err != nil {
		return nil, err
	}
	s, _ := times.Result()
	if s.TotalCount() < out.Done*9/10 {
		return nil, fmt.Errorf("of %d changes, subscribers received %d", out.Done, s.TotalCount())
	}
	return [][]string{{
		fmt.Sprintf("%d changes/s to subscribers of another member", reachRate),
		millis(float64(s.ValueAtPercentile(50)) / 1e3), millis(float64(s.ValueAtPercentile(99)) / 1e3),
	}}, nil
}

// receiver records how long each change of one service takes to reach its subscriber.
type receiver struct {
	rec   *load.Recorder
	times *load.Series
	begun []atomic.Int64 // when each revision was sent
	last  atomic.Int64
}

// Received implements [target.Listener].
func (r *receiver) Received(s target.Seen) {
	if s.Revision > r.last.Load() {
		r.last.Store(s.Revision)
		r.times.Record(0, r.begun[s.Revision].Load(), r.rec.Now())
	}
}

// Acked implements [target.Listener].
func (r *receiver) Acked(target.Seen) {}

// measureJoin measures the time from the start of a fourth member until it is ready, while
// the registry is large.
func measureJoin(ctx context.Context, c *cluster) ([][]string, error) {
	progress("members: a new one gets %d instances", c.suite.instances)
	f := &fleet.Fleet{Name: "large", Group: group, Services: c.suite.instances / 10, Size: 10, Owners: 1}
	release, err := workload.KeepRegistered(ctx, c.members[0].target, target.GRPC, f)
	if err != nil {
		return nil, err
	}
	defer release(ctx)
	begun := time.Now()
	m, err := c.add(ctx)
	if err != nil {
		return nil, err
	}
	took := time.Since(begun)
	usage, err := m.usage()
	if err = errors.Join(err, firstAnswer(ctx, m, f)); err != nil {
		return nil, err
	}
	what := thousands(float64(f.Len())) + " instances"
	return [][]string{
		{"a new member has " + what, millis(float64(took.Microseconds())), "-"},
		{"its processor time until then", millis(float64(usage.CPU.Microseconds())), "-"},
	}, nil
}

// measureRestart kills all members at once and measures the time until all are ready again.
func measureRestart(ctx context.Context, c *cluster) ([][]string, error) {
	progress("members: all are killed and started")
	times, err := c.restart(ctx)
	if err != nil {
		return nil, err
	}
	var cpu time.Duration
	for _, m := range c.members {
		usage, err := m.usage()
		if err != nil {
			return nil, err
		}
		cpu = max(cpu, usage.CPU)
	}
	return [][]string{
		{"all members are ready after a crash", millis(float64(slices.Max(times).Microseconds())), "-"},
		{"the most processor time of one until then", millis(float64(cpu.Microseconds())), "-"},
	}, nil
}

// measureElection kills the leader, and measures the time until another member has stored a
// persistent instance.
func measureElection(ctx context.Context, c *cluster) ([][]string, error) {
	progress("members: the leader is killed")
	leader, err := c.leader(ctx)
	if err != nil {
		return nil, err
	}
	other := c.members[(slices.Index(c.members, leader)+1)%len(c.members)]
	session, err := other.target.Dial(ctx, target.HTTP)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	leader.end()
	c.members = slices.DeleteFunc(c.members, func(m *process) bool { return m == leader })
	begun := time.Now()
	instance := durable(10).Instance(0)
	for session.Register(instance) != nil {
		if time.Since(begun) > startTimeout {
			return nil, errors.New("there is no new leader")
		}
	}
	took := float64(time.Since(begun).Microseconds())
	return [][]string{{"from the crash of the leader to the next persistent change", millis(took), "-"}}, nil
}

// leader returns the member that leads. After a restart it takes a second until the others
// know its address.
func (c *cluster) leader(ctx context.Context) (*process, error) {
	file := filepath.Join(c.suite.dir, "members")
	for begun := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		if err := fetch(ctx, c.members[0].address, "/rollcall/v1/members", file); err != nil {
			return nil, err
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var list opsv1.Members
		if err := json.Unmarshal(text, &list); err != nil {
			return nil, err
		}
		for _, m := range list.Members {
			if at := slices.IndexFunc(c.members, func(p *process) bool { return p.address == m.Server }); m.ID == list.Leader && at >= 0 {
				return c.members[at], nil
			}
		}
		if time.Since(begun) > startTimeout {
			return nil, fmt.Errorf("there is no leader: %s", text)
		}
	}
}
