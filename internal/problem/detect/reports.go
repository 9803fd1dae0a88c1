package detect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// fullReportEvery is the number of rounds between two reports with all outages. The reports between
	// them have only the outages of that time.
	fullReportEvery = 10
	// The limits of one report.
	maxReportedOutages  = 10_000
	maxReportedProblems = 500
	// savePause separates two writes of the report to the disk.
	savePause = 5 * time.Second
)

// Cluster reaches the other members.
type Cluster interface {
	// Self returns the address of this member for clients.
	Self() string
	// HasLeader reports whether this member has contact with a leader.
	HasLeader() bool
	// Running returns the number of members that are up, including this one.
	Running() int
	// Ask returns what [Monitor.Answer] returned at each other member. It returns within seconds.
	Ask(ctx context.Context, question []byte) []Reply
}

// Reply is the answer of a member, or why there is none.
type Reply struct {
	ID, Server string
	Answer     []byte
	Err        error
}

// Storage keeps one file.
type Storage interface {
	// Load returns what was saved last. The error is [fs.ErrNotExist] if nothing was.
	Load() ([]byte, error)
	Save([]byte) error
}

// question is what a member asks the others.
type question struct {
	// Full asks for all outages and discredits, and for the subscribed services that never had an instance.
	Full bool `json:"full,omitempty"`
	// Trials asks only for the tallies of these trials, even if no client has failed.
	Trials []configs.TrialID `json:"trials,omitempty"`
	// Announcement tells of the audiences of the member that asks, and asks for nothing.
	Announcement *announcement `json:"announcement,omitempty"`
}

// report has what a member knows and the others may not.
type report struct {
	Run      string                `json:"run"`
	Problems []problem.Problem     `json:"problems,omitempty"`
	Outages  []outage              `json:"outages,omitempty"`
	Unknown  []registry.ServiceKey `json:"unknown,omitempty"`
	Trials   []trial               `json:"trials,omitempty"`

	Announcement *announcement `json:"announcement,omitempty"`
	Discredits   []discredit   `json:"discredits,omitempty"`
}

// size counts the entries of a saved report.
func (r *report) size() int { return len(r.Outages) + len(r.Trials) + len(r.Discredits) }

// peer is what is known about another member.
type peer struct {
	server   string
	run      string
	answered int64
	failure  string // why the last question got no answer, or empty
	problems []problem.Problem
}

// Answer answers the question of another member's monitor.
func (m *Monitor) Answer(_ context.Context, body []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("the question cannot be read: %w", err)
	}
	r, err := m.report(&q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(r)
}

var errStarting = errors.New("it is starting")

func (m *Monitor) report(q *question) (report, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.started == 0 {
		return report{}, errStarting
	}
	r := report{Run: m.versions.run}
	if q.Announcement != nil {
		m.versions.hear(q.Announcement)
		return r, nil
	}
	m.refresh()
	now := m.cfg.Now()
	if len(q.Trials) > 0 {
		for _, id := range q.Trials {
			if tally, isLive := m.cfg.Configs.Tally(id, m.addresses.failedAt(now)); isLive {
				r.Trials = append(r.Trials, trial{ID: id, Tallies: map[string]memberTally{r.Run: {Tally: tally, At: now}}})
			}
		}
		return r, nil
	}
	r.Problems = m.shared[:min(len(m.shared), maxReportedProblems)]
	r.Trials = m.versions.list()
	r.Announcement = m.announcement()
	since := now - fullReportEvery*second
	if q.Full {
		since = 0
		r.Unknown = m.services.subscribedUnknown(now)
	}
	r.Outages = m.services.outages(now, since)
	r.Discredits = m.versions.discredited.since(since)
	return r, nil
}

// adopt takes over the facts of a report.
func (m *Monitor) adopt(r *report) {
	m.applyChanges()
	now := m.cfg.Now()
	for i := range r.Outages {
		m.services.adopt(&r.Outages[i], now)
	}
	for _, key := range r.Unknown {
		if _, known := m.services.unknown[key]; known || len(m.services.unknown) < maxUnknown {
			m.services.unknown[key] = now
		}
	}
	for i := range r.Trials {
		m.versions.adopt(&r.Trials[i])
	}
	for _, d := range r.Discredits {
		m.versions.discredited.add(d)
	}
	m.versions.hear(r.Announcement)
	if len(r.Outages) > 0 || len(r.Trials) > 0 {
		m.listed = time.Time{}
	}
}

// memberReport is the report of a member, or in Err why there is none.
type memberReport struct {
	Reply
	report
}

func (m *Monitor) ask(ctx context.Context, q question) []memberReport {
	if m.cfg.Cluster == nil {
		return nil
	}
	body, _ := json.Marshal(q) // it has only strings and numbers
	var reports []memberReport
	for _, reply := range m.cfg.Cluster.Ask(ctx, body) {
		r := memberReport{Reply: reply}
		if r.Err == nil {
			r.Err = json.Unmarshal(r.Answer, &r.report)
		}
		reports = append(reports, r)
	}
	return reports
}

// askMembers collects the reports of the other members until ctx ends.
func (m *Monitor) askMembers(ctx context.Context) {
	rounds := time.NewTicker(roundTime)
	defer rounds.Stop()
	for round := 0; ; round++ {
		reports := m.ask(ctx, question{Full: round%fullReportEvery == 0})
		if ctx.Err() != nil {
			return
		}
		m.record(reports)
		select {
		case <-ctx.Done():
			return
		case <-rounds.C:
		}
	}
}

// record takes over the reports of one round.
func (m *Monitor) record(reports []memberReport) {
	m.mu.Lock()
	defer m.mu.Unlock()
	peers := make(map[string]*peer, len(reports))
	for i := range reports {
		r := &reports[i]
		p := cmp.Or(m.peers[r.ID], &peer{})
		peers[r.ID] = p
		isKnown := p.server != ""
		p.server = r.Server
		if r.Err != nil {
			// A member of an older version never answers, but its error changes when it stops.
			if isKnown && p.failure != r.Err.Error() && (p.failure != "" || p.run != "") {
				m.unsettle()
			}
			p.failure = r.Err.Error()
			continue
		}
		if p.run != "" && p.run != r.Run {
			m.unsettle()
		}
		p.run = r.Run
		p.answered = m.cfg.Now()
		p.failure = ""
		p.problems = r.Problems
		m.adopt(&r.report)
	}
	m.peers = peers
}

// peerProblems returns the problems that the other members have reported. Those of a member that has
// stopped answering stay until others have taken over its tasks, and its local ones until it returns.
func (m *Monitor) peerProblems(now int64) (list []problem.Problem) {
	for _, id := range slices.Sorted(maps.Keys(m.peers)) {
		p := m.peers[id]
		for _, reported := range p.problems {
			if reported.Local || p.failure == "" || now-p.answered < m.cfg.ReconnectTime.Milliseconds() {
				list = append(list, reported)
			}
		}
	}
	return list
}

func (m *Monitor) unanswered() (list []opsv1.Unanswered) {
	for id, p := range m.peers {
		if p.failure != "" {
			list = append(list, opsv1.Unanswered{ID: id, Server: p.server, Problem: p.failure})
		}
	}
	slices.SortFunc(list, func(a, b opsv1.Unanswered) int { return cmp.Compare(a.Server, b.Server) })
	return list
}

// Verdicts asks all members, and says what became of the clients of the versions of a configuration
// that clients get now. It leaves out versions that no running client has changed to recently.
//
// For a key without a data ID, it returns the verdicts on those versions of the namespace that have
// lost clients. An empty namespace then stands for all.
func (m *Monitor) Verdicts(ctx context.Context, key catalog.Key) (verdicts []opsv1.VersionVerdict) {
	if key.DataID == "" {
		return m.troubledVerdicts(ctx, key.Namespace)
	}
	c := m.cfg.Configs.Peek(key)
	live := configs.Trials(c)
	if len(live) == 0 {
		return nil
	}
	reports := m.ask(ctx, question{Trials: slices.Collect(maps.Keys(live))})

	m.mu.Lock()
	defer m.mu.Unlock()
	m.refresh()
	now := m.cfg.Now()
	// The trials are judged in a copy, so that those without failures are not kept.
	judged := versions{run: m.versions.run, trials: map[configs.TrialID]*trial{}}
	for id := range live {
		if known := m.versions.trials[id]; known != nil {
			judged.adopt(known)
		}
	}
	for i := range reports {
		for j := range reports[i].Trials {
			judged.adopt(&reports[i].Trials[j])
		}
	}
	for id, v := range live {
		t := judged.follow(id)
		tally, _ := m.cfg.Configs.Tally(id, m.addresses.failedAt(now))
		t.Tallies[judged.run] = memberTally{Tally: tally, At: now}
		m.versions.judgeTrial(t, now, 0, &m.addresses) // the caller reports the members that did not answer
		if verdict := m.verdict(t, c, v, now); verdict.Fetched > 0 {
			verdicts = append(verdicts, verdict)
		}
		if t.isSuspect() && len(t.Tallies) >= m.runningMembers() {
			m.versions.adopt(t) // the caller may replace the version before the next round
		}
	}
	slices.SortFunc(verdicts, func(a, b opsv1.VersionVerdict) int { return cmp.Compare(b.Version, a.Version) })
	return verdicts
}

func (m *Monitor) troubledVerdicts(ctx context.Context, namespace string) (verdicts []opsv1.VersionVerdict) {
	reports := m.ask(ctx, question{})
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range reports {
		m.adopt(&reports[i].report)
	}
	m.refresh()
	for id, t := range m.versions.trials {
		c := m.cfg.Configs.Peek(id.Key)
		v := configs.Trials(c)[id]
		if v == nil || namespace != "" && namespace != id.Key.Namespace {
			continue
		}
		if verdict := m.verdict(t, c, v, m.cfg.Now()); verdict.Failed > 0 || verdict.Missing > 0 {
			verdicts = append(verdicts, verdict)
		}
	}
	slices.SortFunc(verdicts, func(a, b opsv1.VersionVerdict) int {
		return cmp.Or(catalog.Key(a.ConfigKey).Compare(catalog.Key(b.ConfigKey)), cmp.Compare(b.Version, a.Version))
	})
	return verdicts
}

func (m *Monitor) loadReport() (saved report) {
	if m.cfg.Storage == nil {
		return saved
	}
	data, err := m.cfg.Storage.Load()
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.log.Warn("the problems from before the start cannot be read", "err", err)
		return report{}
	}
	return saved
}

// saveReports writes the outages and suspect versions to the disk until ctx ends: when their number
// changes, once a minute while any is open, and at the end. savedCount is the number in the file.
func (m *Monitor) saveReports(ctx context.Context, savedCount int) {
	ticker := time.NewTicker(savePause)
	defer ticker.Stop()
	var savedAt time.Time
	wasOpen := savedCount > 0
	for stopping := false; !stopping; {
		select {
		case <-ctx.Done():
			stopping = true
		case <-ticker.C:
		}
		m.mu.Lock()
		r := report{Outages: m.services.outages(m.cfg.Now(), 0), Trials: m.versions.list(), Discredits: m.versions.discredited.since(0)}
		m.mu.Unlock()
		r.Trials = slices.DeleteFunc(r.Trials, func(t trial) bool { return t.Suspected == 0 })
		count := r.size()
		isOpen := len(r.Outages)+len(r.Trials) > 0
		if count == savedCount && isOpen == wasOpen && (!isOpen || !stopping && time.Since(savedAt) < time.Minute) {
			continue
		}
		data, err := json.Marshal(r)
		if err == nil {
			err = m.cfg.Storage.Save(data)
		}
		if err != nil {
			m.log.Warn("the open problems cannot be saved; a restart would forget them", "err", err)
		}
		savedCount = count
		wasOpen = isOpen
		savedAt = time.Now()
	}
}
