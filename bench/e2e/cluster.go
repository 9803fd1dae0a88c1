package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/fleet"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/load"
	proc "github.com/rollcall-registry/rollcall/internal/tools/bench/process"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

// cluster is a set of servers that run as members of one cluster. They share all
// processors with the load generator.
type cluster struct {
	suite   *suite
	secret  string // file with the secret
	first   string // address of the first member for other members
	members []*process
	starts  map[*process][]string // data directory and flags of each member
}

// newCluster starts a cluster of size members, each with its own data directory. With size 1 it
// starts a standalone server.
func (b *suite) newCluster(ctx context.Context, size int) (*cluster, error) {
	own := *b
	own.serverCPU = ""
	c := &cluster{suite: &own, secret: filepath.Join(b.dir, "secret"), starts: map[*process][]string{}}
	if err := os.WriteFile(c.secret, []byte(hex.EncodeToString(randomBytes(32))), 0o600); err != nil {
		return nil, err
	}
	if size == 1 {
		m, err := own.newServer(ctx)
		c.members = []*process{m}
		return c, err
	}
	for range size {
		if _, err := c.add(ctx); err != nil {
			c.end()
			return nil, err
		}
	}
	return c, nil
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

// add starts another member and returns when it is ready.
func (c *cluster) add(ctx context.Context, args ...string) (*process, error) {
	address, err := freePort()
	if err != nil {
		return nil, err
	}
	args = append(args, "--cluster-listen", address, "--cluster-secret-file", c.secret)
	if c.first == "" {
		c.first = address
	} else {
		args = append(args, "--join", c.first)
	}
	if c.suite.profiles {
		profiles, err := freePort()
		if err != nil {
			return nil, err
		}
		args = append(args, "--pprof-listen", profiles)
		progress("profiles of member %d: http://%s/debug/pprof/", len(c.members)+1, profiles)
	}
	dir, err := os.MkdirTemp(c.suite.dir, "member-")
	if err != nil {
		return nil, err
	}
	m, err := c.suite.startServer(ctx, dir, args...)
	if err == nil {
		c.members = append(c.members, m)
		c.starts[m] = append([]string{dir}, args...)
	}
	return m, err
}

// restart kills all members, starts them again, and returns how long that took until each
// of them was ready.
func (c *cluster) restart(ctx context.Context) (times []time.Duration, err error) {
	c.end()
	type started struct {
		m    *process
		took time.Duration
		err  error
	}
	results := make(chan started, len(c.members))
	var settings [][]string
	for _, m := range c.members {
		settings = append(settings, c.starts[m])
	}
	begun := time.Now()
	for _, list := range settings {
		go func() {
			m, err := c.suite.startServer(ctx, list[0], list[1:]...)
			results <- started{m, time.Since(begun), err}
		}()
	}
	c.members = nil
	for range settings {
		r := <-results
		if r.err != nil {
			err = errors.Join(err, r.err)
			continue
		}
		c.members, times = append(c.members, r.m), append(times, r.took)
	}
	return times, err
}

func (c *cluster) end() {
	for _, m := range c.members {
		m.end()
	}
}

// cpu returns the processor time that all members have used.
func (c *cluster) cpu() (total time.Duration, err error) {
	for _, m := range c.members {
		usage, err := m.usage()
		if err != nil {
			return 0, err
		}
		total += usage.CPU
	}
	return total, nil
}

// sessions opens gRPC sessions, in turn with each member.
func (c *cluster) sessions(ctx context.Context, n int) (list []target.Session, closeAll func(), err error) {
	closeAll = func() {
		for _, s := range list {
			s.Close()
		}
	}
	for i := range n {
		s, err := c.members[i%len(c.members)].target.Dial(ctx, target.GRPC)
		if err != nil {
			closeAll()
			return nil, nil, err
		}
		list = append(list, s)
	}
	return list, closeAll, nil
}

// clusterLoad is a load of measureCluster.
type clusterLoad struct {
	servers  int // 1 means a standalone server
	underWay int // concurrent registrations
	rate     int // registrations per second; 0 means as many as possible
}

// measureCluster measures ephemeral registrations over gRPC, evenly through the members of a
// cluster of three, and for comparison on a standalone server with the same processors.
func measureCluster(ctx context.Context, b *suite) ([]table, error) {
	t := table{name: "cluster", head: []string{"Servers", "under way", "rate", "registrations/s", "p50", "p99", "CPU of all servers", "of the load"}}
	for _, l := range []clusterLoad{{1, 512, 0}, {3, 512, 0}, {1, 64, 0}, {3, 64, 0}, {1, 512, 5000}, {3, 512, 5000}} {
		row, err := b.registerInCluster(ctx, l)
		if err != nil {
			return nil, err
		}
		t.rows = append(t.rows, row)
	}
	return []table{t}, nil
}

func (b *suite) registerInCluster(ctx context.Context, l clusterLoad) ([]string, error) {
	progress("cluster: %d servers, %d registrations under way", l.servers, l.underWay)
	c, err := b.newCluster(ctx, l.servers)
	if err != nil {
		return nil, err
	}
	defer c.end()
	sessions, closeAll, err := c.sessions(ctx, l.underWay)
	if err != nil {
		return nil, err
	}
	defer closeAll()
	const size = 10
	f := &fleet.Fleet{Name: "cluster", Group: group, Services: 1_000_000, Size: size, Owners: l.underWay}
	rec := load.NewRecorder()
	times := rec.Series("registration")
	var servers, own atomic.Int64 // processor time before the measurement
	loop := load.Loop{Workers: l.underWay, Rate: float64(l.rate), Warmup: time.Second, Duration: time.Duration(b.rounds) * b.length}
	loop.OnBegin = func() {
		cpu, _ := c.cpu() // an error is returned below
		servers.Store(int64(cpu))
		own.Store(int64(ownCPU()))
	}
	out, err := loop.Run(ctx, rec, times, nil, func(_ context.Context, worker, n int) error {
		i, ok := f.Owned(worker, n)
		if !ok {
			return load.ErrDone
		}
		return sessions[worker].Register(i)
	})
	if err != nil {
		return nil, err
	}
	if out.Fault != nil {
		return nil, out.Fault
	}
	after, err := c.cpu()
	if err != nil {
		return nil, err
	}
	each := func(used time.Duration, before *atomic.Int64) string {
		return fmt.Sprintf("%.0f µs", float64(used-time.Duration(before.Load()))/1e3/float64(out.Done))
	}
	limit := "-"
	if l.rate > 0 {
		limit = thousands(float64(l.rate)) + "/s"
	}
	s, _ := times.Result()
	return []string{
		strconv.Itoa(l.servers), thousands(float64(l.underWay)), limit, thousands(float64(out.Done) / out.Elapsed.Seconds()),
		millis(float64(s.ValueAtPercentile(50)) / 1e3), millis(float64(s.ValueAtPercentile(99)) / 1e3),
		each(after, &servers), each(ownCPU(), &own),
	}, nil
}

// ownCPU returns the processor time of this process, which makes the load.
func ownCPU() time.Duration {
	usage, err := proc.Read(os.Getpid())
	if err != nil {
		return 0
	}
	return usage.CPU
}
