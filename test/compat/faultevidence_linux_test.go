package compat

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// readiness says whether all members are ready.
func (r *faultRun) readiness() string {
	if problem := r.unready(); problem != "" {
		return "not ready: " + strings.TrimSpace(problem)
	}
	return "all members are ready"
}

// knownListeners says what the members know of the listeners.
func (r *faultRun) knownListeners() string {
	listening := slices.DeleteFunc(slices.Clone(r.programs), func(p *program) bool { return p.driver.listensLate })
	var lines []string
	for _, dataID := range labDataIDs() {
		var status opsv1.ConfigStatus
		params := url.Values{"namespace": {labNamespace}, "group": {configGroup}, "dataId": {dataID}}
		if err := r.inquire("/rollcall/v1/config/status", params, &status); err != nil {
			return err.Error()
		}
		lines = append(lines, fmt.Sprintf("the members know %d of the %d listeners of %s; no answer from %v",
			status.Total, len(listening), dataID, status.Unanswered))
		for _, l := range status.Listeners {
			if !l.Current {
				lines = append(lines, fmt.Sprintf("  %s %s at %s has version %d instead of %d", l.Agent, l.Client, l.Member, l.Version, l.Wanted))
			}
		}
	}
	return strings.Join(lines, "\n")
}

// recordHistory adds to the record what each member knows about an instance.
func (r *faultRun) recordHistory(p listtest.Provider) {
	events, err := r.historyOf(p.Name)
	if err != nil {
		r.t.Logf("history of %s: %v", p.Name, err)
		return
	}
	for _, h := range r.hosts {
		history := listtest.History{Provider: p, Machine: h.name}
		for _, e := range events {
			if e.Service.Service == p.Service && slices.Contains(e.Members, h.addr) {
				history.Events = append(history.Events, eventOf(e))
			}
		}
		r.record.Add(history)
	}
}

func eventOf(e opsv1.Event) listtest.Event {
	text := fmt.Sprintf("%s %s, client %s: %s", time.UnixMilli(e.Time).Format(timeOfDay), e.Kind, e.Client, e.Cause.Text)
	event := listtest.Event{Client: e.Client, Text: text, Overruled: e.Cause.Kind == "overruled"}
	switch {
	case e.Kind == "registered":
		event.Op = listtest.Register
	case e.Kind == "removed" && e.Cause.Kind == "request":
		event.Op = listtest.Deregister
	}
	return event
}

// recordRemovals adds the removals of steady instances from the histories, which also have those that are too short
// for a list. All members must run.
func (r *faultRun) recordRemovals() {
	for _, e := range r.removals(steadyService) {
		inst := labInstance(steadyService, e.Instance.IP, int(e.Instance.Port))
		change := listtest.Change{Member: strings.Join(e.Members, ", "), Service: steadyService, Before: entriesOf(inst), Cause: eventOf(e).Text}
		if key := fmt.Sprint(change); !r.removed[key] {
			r.removed[key] = true
			r.record.Add(change)
		}
	}
}

// historyOf returns the last events of an instance at all members, oldest first.
func (r *faultRun) historyOf(addr string) ([]opsv1.Event, error) {
	ip, port, _ := strings.Cut(addr, ":")
	var history opsv1.History
	err := r.inquire("/rollcall/v1/history", url.Values{"namespace": {labNamespace}, "ip": {ip}, "port": {port}, "limit": {"30"}}, &history)
	slices.Reverse(history.Events)
	return history.Events, err
}

// inquire decodes the answer of the first member that gives one.
func (r *faultRun) inquire(path string, params url.Values, into any) (err error) {
	web := &http.Client{Timeout: 5 * time.Second}
	for _, h := range r.hosts {
		var body []byte
		if body, err = h.try(r.t.Context(), web, http.MethodGet, path, params); err == nil {
			return json.Unmarshal(body, into)
		}
	}
	return err
}

// keepLogs copies the logs of the members and of the SDKs to a folder that outlives the test.
func (r *faultRun) keepLogs() {
	dir, err := os.MkdirTemp("", "rollcall-faults-")
	r.must(err)
	for _, h := range r.hosts {
		r.must(os.WriteFile(filepath.Join(dir, h.name+".log"), h.process.Output(), 0o600))
	}
	var clients []*client
	for _, p := range r.programs {
		clients = append(clients, p.client)
	}
	for _, q := range r.quiet {
		clients = append(clients, q.client)
	}
	for _, p := range clients {
		if err := os.CopyFS(filepath.Join(dir, p.name), os.DirFS(p.cmd.Dir)); err != nil {
			r.t.Logf("the logs of %s are incomplete: %v", p.name, err)
		}
	}
	r.t.Logf("the logs of the members and the SDKs are in %s", dir)
}
