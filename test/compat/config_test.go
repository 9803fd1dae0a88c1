//go:build unix

package compat

import (
	"bytes"
	"flag"
	"io/fs"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

var configFor = flag.Duration("config-for", time.Minute, "how long to watch an SDK with its configuration client")

// Limits per minute for the requests and log lines of an idle client with naming and
// configurations. It sends a heartbeat or health check every 5 s, and polls its configurations
// every few seconds.
const (
	requestsAMinute = 90
	linesAMinute    = 90
	// the server has no reason to log anything about an idle client
	serverLinesAMinute = 2
)

// config uses the naming and configuration clients of the SDK together. While they are idle, they
// must make few requests and write few log lines, and the registered instance must stay.
func config(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("config")
	c := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	c.do("register", inst)
	c.do("subscribe", Instance{Service: p.service, Group: p.group})
	answer := c.do("config", Instance{Service: "app.yaml", Group: "g1"})
	t.Logf("config: %s", answer.Text)
	if !strings.Contains(strings.ToLower(answer.Text), "publish: true") {
		t.Error("the SDK reports that the configuration was not published")
	}
	// requests of the start are over after the first poll
	throughout(t, pollWait, "the instance is there", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })

	before := s.requests()
	lines := c.lines()
	logged := s.logged()
	start := time.Now()
	events := len(s.history(p, inst.addr()))
	throughout(t, *configFor, "the instance is healthy", func() bool {
		got, ok := s.candidate(p, inst.addr())
		return ok && got.Healthy
	})
	minutes := time.Since(start).Minutes()
	asked := 0
	for route, n := range s.requests() {
		n -= before[route]
		if n > 0 && !strings.Contains(route, "/rollcall/") && !strings.Contains(route, "metrics") {
			t.Logf("%s: %d requests in %s", route, n, *configFor)
			asked += n
		}
	}
	written := c.lines() - lines
	logged = s.logged() - logged
	t.Logf("%.1f requests/s, %.1f lines a minute, after %d lines at the start; the server wrote %d",
		float64(asked)/minutes/60, float64(written)/minutes, lines, logged)
	if float64(asked)/minutes > requestsAMinute {
		t.Errorf("%d requests in %s, want at most %d per minute", asked, *configFor, requestsAMinute)
	}
	if float64(written)/minutes > float64(max(linesAMinute, b.driver.lines)) {
		t.Errorf("%d log lines in %s, want at most %d per minute", written, *configFor, max(linesAMinute, b.driver.lines))
	}
	if float64(logged)/minutes > serverLinesAMinute {
		t.Errorf("%d log lines of the server in %s, want at most %d per minute", logged, *configFor, serverLinesAMinute)
	}
	if reconnects := s.requests()["grpc/ServerCheckRequest"] - before["grpc/ServerCheckRequest"]; reconnects > 0 {
		t.Errorf("the client reconnected %d times", reconnects)
	}
	if now := len(s.history(p, inst.addr())); now != events {
		t.Errorf("history:\n%s", formatEvents(s.history(p, inst.addr())))
	}
	if l := c.do("status", Instance{}); l.Text != "UP" {
		t.Errorf("the SDK reports server status %q, want UP", l.Text)
	}
}

// requestLine matches the metric for the requests of a route with one status.
var requestLine = regexp.MustCompile(`(?m)^rollcall_requests_total\{code="[^"]*",route="([^"]*)"\} (\d+)$`)

// requests returns how many requests of each route the server has answered.
func (s *server) requests() map[string]int {
	s.t.Helper()
	out := map[string]int{}
	for _, m := range requestLine.FindAllStringSubmatch(s.call(http.MethodGet, "/metrics", nil), -1) {
		n, err := strconv.Atoi(m[2])
		if err != nil {
			s.t.Fatal(err)
		}
		out[m[1]] += n
	}
	return out
}

// lines returns the number of lines in the output and the log files of the SDK.
func (c *client) lines() int {
	c.t.Helper()
	c.mu.Lock()
	n := c.outputLines
	c.mu.Unlock()
	dir := os.DirFS(c.cmd.Dir)
	err := fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.Contains(path, "log") {
			return err
		}
		text, err := fs.ReadFile(dir, path)
		n += bytes.Count(text, []byte("\n"))
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return n
}
