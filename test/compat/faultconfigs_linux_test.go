package compat

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"
)

// labDataIDs returns the configurations that each client of the random faults listens to.
func labDataIDs() []string { return []string{"a.txt", "b.txt", "c.txt"} }

// editEvery is how often the editor publishes or reads one configuration.
const editEvery = 170 * time.Millisecond

// editor keeps changing the configurations through random members. It is safe for concurrent use.
type editor struct {
	hosts []*labHost
	// paused makes the editor read instead, since a publish that has timed out may still take effect.
	paused atomic.Bool

	mu       sync.Mutex
	contents map[string][]published // by data ID, oldest first
	sent     map[string]time.Time   // when the publish of each content began
}

// newEditor publishes the first contents.
func newEditor(l *lab) *editor {
	e := &editor{hosts: l.hosts, contents: map[string][]published{}, sent: map[string]time.Time{}}
	e.paused.Store(true)
	for _, dataID := range labDataIDs() {
		params := configParams(dataID)
		params.Set("content", "0")
		l.hosts[0].call(http.MethodPost, configPath, params)
		e.note(dataID, "0")
	}
	return e
}

const configPath = "/nacos/v1/cs/configs"

func configParams(dataID string) url.Values {
	return url.Values{"tenant": {labNamespace}, "group": {configGroup}, "dataId": {dataID}}
}

// run works until ctx ends.
func (e *editor) run(ctx context.Context, random *rand.Rand) {
	web := newWeb()
	defer web.CloseIdleConnections()
	ticker := time.NewTicker(editEvery)
	defer ticker.Stop()
	dataIDs := labDataIDs()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		h := e.hosts[random.IntN(len(e.hosts))]
		dataID := dataIDs[n%len(dataIDs)]
		params := configParams(dataID)
		if e.paused.Load() {
			if content, err := h.try(ctx, web, http.MethodGet, configPath, params); err == nil {
				e.note(dataID, string(content))
			}
			continue
		}
		params.Set("content", fmt.Sprint(n))
		e.mu.Lock()
		e.sent[params.Get("content")] = time.Now()
		e.mu.Unlock()
		if _, err := h.try(ctx, web, http.MethodPost, configPath, params); err == nil {
			e.note(dataID, params.Get("content"))
		}
	}
}

func (e *editor) note(dataID, content string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := e.contents[dataID]
	if len(all) == 0 || all[len(all)-1].content != content {
		e.contents[dataID] = append(all, published{content, time.Now()})
	}
}

// lagOf returns what the listeners of a client have not got.
func (e *editor) lagOf(c *client) (all lag) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, dataID := range labDataIDs() {
		content := c.lastContent(dataID)
		if l := lagOfContent(dataID, content, e.contents[dataID]); len(l.what) > 0 {
			if sent := e.sent[content]; sent.After(l.since) { // the listener has got the content before the editor its answer
				l.since = sent
			}
			all.add(l.since, l.what[0])
		}
	}
	return all
}

// count returns the number of confirmed contents.
func (e *editor) count() (n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, dataID := range labDataIDs() {
		n += len(e.contents[dataID])
	}
	return n
}

// lastContent returns what the listener of a configuration has got last; empty if it was never called.
func (c *client) lastContent(dataID string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	got := c.contents[dataID]
	if len(got) == 0 {
		return ""
	}
	return got[len(got)-1]
}
