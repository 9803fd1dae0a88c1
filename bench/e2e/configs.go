package main

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	proc "github.com/rollcall-registry/rollcall/internal/tools/bench/process"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

const (
	readKeys  = 1000
	listeners = 1000
	smallSize = 1 << 10
	largeSize = 100 << 10
)

// configFigure is a row of the part configs.
type configFigure struct {
	name, format string
	rounds       int
	measure      func(context.Context, *target.Target) (float64, error)
}

// measureConfigs measures configuration management, on our server and those of -against in turn.
// It leaves its configurations on them.
func measureConfigs(ctx context.Context, b *suite) ([]table, error) {
	server, err := b.newServer(ctx)
	if err != nil {
		return nil, err
	}
	defer server.end()
	servers, t := b.beside(server), table{name: "configs", head: []string{"Configurations of 1 KiB"}}
	for _, s := range servers {
		t.head = append(t.head, s.target.Name)
		if _, err := b.publishAll(ctx, s.target, "read", readKeys, smallSize); err != nil {
			return nil, fmt.Errorf("%s: %w", s.target.Name, err)
		}
	}
	for _, f := range b.configFigures() {
		progress("%s", f.name)
		values := make([][]float64, len(servers))
		for range f.rounds {
			for n, s := range servers {
				v, err := f.measure(ctx, s.target)
				if err != nil {
					return nil, fmt.Errorf("%s: %s: %w", s.target.Name, f.name, err)
				}
				values[n] = append(values[n], v)
			}
		}
		row := []string{f.name}
		for _, list := range values {
			row = append(row, fmt.Sprintf(f.format, median(list)))
		}
		t.rows = append(t.rows, row)
	}
	return []table{t}, nil
}

func (b *suite) configFigures() (list []configFigure) {
	for _, p := range protocols() {
		list = append(list, configFigure{fmt.Sprint("CPU of a read, ", p), "%.1f µs", b.rounds, func(ctx context.Context, t *target.Target) (float64, error) {
			return b.readCost(ctx, t, p, smallSize)
		}})
		for _, size := range []int{smallSize, largeSize} {
			name := fmt.Sprintf("until the last of %d listeners has read %d KiB, %s", listeners, size>>10, p)
			list = append(list, configFigure{name, "%.0f ms", b.rounds, func(ctx context.Context, t *target.Target) (float64, error) {
				return changeTime(ctx, t, p, size)
			}})
		}
	}
	costs := map[*target.Target]time.Duration{}
	publishes := func(ctx context.Context, t *target.Target) (rate float64, err error) {
		costs[t], err = cpuDuring(t, func() (err error) {
			rate, err = b.publishAll(ctx, t, "key", b.instances, smallSize)
			return err
		})
		return rate, err
	}
	cost := func(_ context.Context, t *target.Target) (float64, error) {
		return float64(costs[t].Microseconds()) / float64(b.instances), nil
	}
	memory := func(_ context.Context, t *target.Target) (float64, error) {
		u, err := proc.Read(t.PID)
		return float64(u.Resident) / (1 << 20), err
	}
	return append(list,
		configFigure{fmt.Sprintf("publishes, %d in flight", b.conns), "%.0f/s", 1, publishes},
		configFigure{"CPU of a publish", "%.0f µs", 1, cost},
		configFigure{fmt.Sprintf("memory with %s configurations", thousands(float64(b.instances))), "%.0f MiB", 1, memory})
}

// newContent returns properties of the given size that begin with a new mark, and that mark.
func newContent(size int) (content, mark string) {
	mark = fmt.Sprintf("mark=%d.%d", time.Now().UnixNano(), size)
	return (mark + strings.Repeat("\nshop.orders.pool.timeout=30s", size/28))[:size], mark
}

// inParallel calls f for 0 to n-1 at the same time, and returns the first error.
func inParallel(n int, f func(int) error) error {
	errs := make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { errs[i] = f(i) })
	}
	running.Wait()
	return cmp.Or(errs...)
}

// publishAll publishes count configurations over gRPC, and returns how many a second.
func (b *suite) publishAll(ctx context.Context, t *target.Target, prefix string, count, size int) (float64, error) {
	var next atomic.Int64
	begun := time.Now()
	err := inParallel(b.conns, func(int) error {
		c, err := dialConfigs(ctx, t)
		if err != nil {
			return err
		}
		defer c.Close()
		for n := next.Add(1) - 1; n < int64(count) && err == nil; n = next.Add(1) - 1 {
			content, _ := newContent(size)
			_, err = c.ask(publishRequest(fmt.Sprint(prefix, "-", n), content))
		}
		return err
	})
	return float64(count) / time.Since(begun).Seconds(), err
}

// dialReaders opens n connections. The caller must call closeAll, also after an error.
func dialReaders(ctx context.Context, t *target.Target, p target.Protocol, n int) (readers []*configReader, closeAll func(), err error) {
	for len(readers) < n && err == nil {
		var r *configReader
		if r, err = dialReader(ctx, t, p); err == nil {
			readers = append(readers, r)
		}
	}
	return readers, func() {
		for _, r := range readers {
			r.close()
		}
	}, err
}

// cpuDuring returns the processor time that a server uses while work runs.
func cpuDuring(t *target.Target, work func() error) (time.Duration, error) {
	before, errBefore := proc.Read(t.PID)
	err := work()
	after, errAfter := proc.Read(t.PID)
	return after.CPU - before.CPU, errors.Join(err, errBefore, errAfter)
}

// readCost returns the server's processor time for a read of size bytes, in microseconds.
func (b *suite) readCost(ctx context.Context, t *target.Target, p target.Protocol, size int) (float64, error) {
	readers, closeAll, err := dialReaders(ctx, t, p, b.conns)
	defer closeAll()
	if err != nil {
		return 0, err
	}
	requests := make([][]byte, readKeys)
	for n := range requests {
		requests[n] = readers[0].query(fmt.Sprint("read-", n))
	}
	var reads atomic.Int64
	end := time.Now().Add(b.length)
	used, err := cpuDuring(t, func() error {
		return inParallel(len(readers), func(n int) error {
			for time.Now().Before(end) {
				if answer, err := readers[n].ask(requests[reads.Add(1)%readKeys]); err != nil || len(answer) < size {
					return cmp.Or(err, fmt.Errorf("the answer has %d bytes", len(answer)))
				}
			}
			return nil
		})
	})
	return float64(used.Microseconds()) / float64(reads.Load()), err
}

// settleTime lets a server take in a publish or the listens before a measurement.
const settleTime = time.Second

// changeTime returns the milliseconds from the beginning of a publish until the last listener has
// read the new content.
func changeTime(ctx context.Context, t *target.Target, p target.Protocol, size int) (float64, error) {
	const dataID = "listened"
	writer, err := dialConfigs(ctx, t)
	if err != nil {
		return 0, err
	}
	defer writer.Close()
	old, _ := newContent(size)
	if _, err := writer.ask(publishRequest(dataID, old)); err != nil {
		return 0, err
	}
	readers, closeAll, err := dialReaders(ctx, t, p, listeners)
	defer closeAll()
	if err != nil {
		return 0, err
	}
	content, mark := newContent(size)
	took, err := timeChange(writer, publishRequest(dataID, content), settleTime, readers, dataID, fmt.Sprintf("%x", md5.Sum([]byte(old))), mark)
	return float64(took.Microseconds()) / 1000, err
}

// timeChange lets the readers listen with the MD5 sum, sends publish after a pause, and returns the
// time from then until the last one has read the content with mark.
func timeChange(writer *configConn, publish []byte, pause time.Duration, readers []*configReader, dataID, sum, mark string) (time.Duration, error) {
	var begun time.Time
	err := inParallel(len(readers)+1, func(n int) error {
		if n == len(readers) {
			time.Sleep(pause)
			begun = time.Now()
			_, err := writer.ask(publish)
			return err
		}
		if err := readers[n].await(dataID, sum); err != nil {
			return err
		}
		return readers[n].expect(dataID, mark)
	})
	return time.Since(begun), err
}
