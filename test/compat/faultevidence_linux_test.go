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
)

// maxHistories limits the instances whose history is printed after one round.
const maxHistories = 10

// readiness says whether all members are ready.
func (r *faultRun) readiness() string {
	if problem := r.unready(); problem != "" {
		return "not ready: " + strings.TrimSpace(problem)
	}
	return "all members are ready"
}

// lastLists says when a subscriber last got the lists that are wrong, and which members have right ones.
func (r *faultRun) lastLists(p *program) string {
	var lines []string
	visits := r.visitsByService()
	for _, service := range p.services {
		last := p.latest(service)
		if len(lagOfList(last.hosts, visits[service]).what) > 0 {
			lines = append(lines, fmt.Sprintf("its last list of %s came at %s", service, last.at.Format(timeOfDay)))
		}
	}
	for _, h := range r.hosts {
		state := "is right"
		if l := r.lagOfMember(h, visits); len(l.what) > 0 {
			state = "is wrong too: " + strings.Join(l.what, "; ")
		}
		lines = append(lines, h.name+" "+state)
	}
	return strings.Join(lines, "\n")
}

// knownListeners says what the members know of the listeners.
func (r *faultRun) knownListeners() string {
	var lines []string
	for _, dataID := range labDataIDs() {
		var status opsv1.ConfigStatus
		params := url.Values{"namespace": {labNamespace}, "group": {configGroup}, "dataId": {dataID}}
		if err := r.inquire("/rollcall/v1/config/status", params, &status); err != nil {
			return err.Error()
		}
		lines = append(lines, fmt.Sprintf("the members know %d of the %d listeners of %s; no answer from %v", status.Total, len(r.programs), dataID, status.Unanswered))
		for _, l := range status.Listeners {
			if !l.Current {
				lines = append(lines, fmt.Sprintf("  %s %s at %s has version %d instead of %d", l.Agent, l.Client, l.Member, l.Version, l.Wanted))
			}
		}
	}
	return strings.Join(lines, "\n")
}

// printHistories logs what the members have recorded about some instances.
func (r *faultRun) printHistories(addrs []string) {
	addrs = slices.Compact(slices.Sorted(slices.Values(addrs)))
	for _, addr := range addrs[:min(len(addrs), maxHistories)] {
		events, err := r.historyOf(addr)
		if err != nil {
			r.t.Logf("history of %s: %v", addr, err)
			continue
		}
		text := "history of " + addr + ":"
		for _, e := range events {
			text += fmt.Sprintf("\n%s at %v: %s in %s, client %s: %s", time.UnixMilli(e.Time).Format(timeOfDay), e.Members, e.Kind, e.Service.Service, e.Client, e.Cause.Text)
		}
		r.t.Log(text)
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
