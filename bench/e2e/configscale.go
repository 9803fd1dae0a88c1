package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

const (
	// scaleSize is the size of the contents in measureConfigScale. A million of them fit the
	// default limits.
	scaleSize = 200
	// applySize is the number of configurations in one request that fills a server.
	applySize = 10_000
	// scalePublishes is the number of measured publishes.
	scalePublishes = 5000
	// restTime is how long a server takes to return the memory that a load has left.
	restTime = 13 * time.Second
)

// figure is a row of a table with one column for each size.
type figure struct {
	name, format string
	value        float64
}

// measureConfigScale compares a server with many configurations to one with ten times as many.
func measureConfigScale(ctx context.Context, b *suite) ([]table, error) {
	few, err := b.configFiguresAt(ctx, b.instances)
	if err != nil {
		return nil, err
	}
	many, err := b.configFiguresAt(ctx, 10*b.instances)
	if err != nil {
		return nil, err
	}
	t := table{name: "configs-scale", head: []string{
		fmt.Sprintf("Configurations of %d bytes", scaleSize), thousands(float64(b.instances)), thousands(float64(10 * b.instances)), "ratio",
	}}
	for i, f := range few {
		t.rows = append(t.rows, []string{f.name, fmt.Sprintf(f.format, f.value), fmt.Sprintf(f.format, many[i].value), fmt.Sprintf("%.1f", many[i].value/f.value)})
	}
	return []table{t}, nil
}

// configFiguresAt measures a new server with count configurations. Times are processor time.
func (b *suite) configFiguresAt(ctx context.Context, count int) (figures []figure, err error) {
	dir, err := os.MkdirTemp(b.dir, "configs-")
	if err != nil {
		return nil, err
	}
	server, err := b.startServer(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer server.end()
	// cost adds the time of work, divided by units. After an error it does nothing.
	cost := func(name, format string, units float64, work func() error) {
		if err == nil {
			progress("%s configurations: %s", thousands(float64(count)), name)
			var used time.Duration
			used, err = cpuDuring(server.target, work)
			figures = append(figures, figure{name, format, used.Seconds() / units})
		}
	}
	get := func(name, path string, status, times int) {
		cost(name, "%.2f ms", float64(times)/1e3, func() (err error) {
			for n := 0; n < times && err == nil; n++ {
				err = send(ctx, server, http.MethodGet, path, nil, status)
			}
			return err
		})
	}
	cost("CPU of filling the server", "%.1f s", 1, func() error { return fillConfigs(ctx, server, count-scalePublishes) })
	if err == nil {
		err = awaitIdle(server.target)
	}
	cost("CPU of a publish", "%.0f µs", scalePublishes/1e6, func() error {
		_, err := b.publishAll(ctx, server.target, "read", scalePublishes, scaleSize)
		return err
	})
	if err == nil {
		err = awaitIdle(server.target)
	}
	if err == nil {
		var read float64
		read, err = b.readCost(ctx, server.target, target.GRPC, scaleSize)
		figures = append(figures, figure{"CPU of a read", "%.1f µs", read})
	}
	get("CPU of the first page of the list", "/rollcall/v1/configs", http.StatusOK, 10)
	get("CPU of a search in names", "/rollcall/v1/configs?search=read-77", http.StatusOK, 5)
	get("CPU of a search in contents", "/rollcall/v1/configs?text=nowhere", http.StatusOK, 3)
	get("CPU of an unknown key, operator API", "/rollcall/v1/config?dataId=none", http.StatusNotFound, 1000)
	get("CPU of an unknown history ID", "/nacos/v1/cs/history?dataId=read-1&group="+group+"&nid=999999999", http.StatusOK, 1000)
	get("CPU of a backup, which is a snapshot", "/rollcall/v1/backup", http.StatusOK, 1)
	if err != nil {
		return nil, err
	}
	resident, err := restingMemory(server)
	if err != nil {
		return nil, err
	}
	figures = append(figures, figure{"memory at rest", "%.0f MiB", float64(resident) / (1 << 20)})
	if err := server.stop(syscall.SIGKILL); err != nil {
		return nil, err
	}
	_, used, err := b.timeStart(ctx, dir, b.serverCPU, nil, syscall.SIGKILL)
	return append(figures, figure{"CPU of a start", "%.1f s", used.CPU.Seconds()}, figure{"memory just after the start", "%.0f MiB", float64(used.Resident) / (1 << 20)}), err
}

// fillConfigs creates configurations in 100 groups.
func fillConfigs(ctx context.Context, server *process, count int) error {
	for first := 0; first < count; first += applySize {
		request := opsv1.ConfigApply{Changes: make([]opsv1.ConfigChange, min(applySize, count-first))}
		for i := range request.Changes {
			c := &request.Changes[i]
			c.Group, c.DataID = fmt.Sprint("group-", i%100), fmt.Sprint("application-", first+i)
			c.Content, _ = newContent(scaleSize)
		}
		body, err := json.Marshal(request)
		if err == nil {
			err = send(ctx, server, http.MethodPost, "/rollcall/v1/configs/apply", body, http.StatusOK)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// send makes a request that must get this status, and reads the whole answer.
func send(ctx context.Context, server *process, method, path string, body []byte, status int) error {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+server.address+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Accept-Encoding", "identity")
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != status {
		text, _ := io.ReadAll(io.LimitReader(answer.Body, 200))
		return fmt.Errorf("%s: %s: %s", path, answer.Status, text)
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}

// awaitIdle waits until a server has finished its snapshot, for at most a minute.
func awaitIdle(t *target.Target) error {
	const look = 1500 * time.Millisecond // the server looks once a second whether a snapshot is due
	for range time.Minute / look {
		used, err := cpuDuring(t, func() error { time.Sleep(look); return nil })
		if err != nil || used < look/50 {
			return err
		}
	}
	return fmt.Errorf("%s is still busy after a minute", t.Name)
}

// restingMemory returns the resident memory of a server after restTime without load.
func restingMemory(server *process) (int64, error) {
	time.Sleep(restTime)
	u, err := server.usage()
	return u.Resident, err
}

// Numbers of the connections in measureListens, and of the keys of each.
const (
	listenConns = 200
	listenKeys  = 2500
)

// measureListens measures the resident memory of a listened key, without that of its connection.
func measureListens(ctx context.Context, b *suite) ([]table, error) {
	server, err := b.newServer(ctx)
	if err != nil {
		return nil, err
	}
	defer server.end()
	conns := make([]*configConn, listenConns)
	for n := range conns {
		if conns[n], err = dialConfigs(ctx, server.target); err != nil {
			return nil, err
		}
		defer conns[n].Close()
	}
	before, err := restingMemory(server)
	if err != nil {
		return nil, err
	}
	t := table{name: "configs-listens", head: []string{fmt.Sprintf("%d connections, %s keys each", listenConns, thousands(listenKeys)), "memory of a listened key"}}
	for _, sharing := range []int{listenConns, 10, 1} {
		for n, c := range conns {
			keys := make([]string, listenKeys)
			for i := range keys {
				keys[i] = "{" + keyMembers(fmt.Sprintf("shop-%d-%d-%d.yaml", sharing, n/sharing, i)) + `,"md5":""}`
			}
			if _, err := c.ask(payload(grpcv2.ConfigListen, `{"listen":true,"configListenContexts":[`+strings.Join(keys, ",")+`]}`)); err != nil {
				return nil, err
			}
		}
		after, err := restingMemory(server)
		if err != nil {
			return nil, err
		}
		t.rows = append(t.rows, []string{fmt.Sprintf("listeners of each key: %d", sharing), fmt.Sprintf("%d B", (after-before)/(listenConns*listenKeys))})
		before = after
	}
	return []table{t}, nil
}
