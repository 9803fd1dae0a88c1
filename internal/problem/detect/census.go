package detect

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

// maxEnded limits the problems that [Monitor.Ended] remembers.
const maxEnded = 1000

// Remembered is what the judge knows about an application beyond its registrations.
type Remembered = judge.Remembered

// Census returns the applications that the judge knows.
func (m *Monitor) Census() []Remembered {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.catchUp()
	if m.cfg.MustRun != nil {
		m.judge.SetMarks(m.cfg.MustRun())
	}
	return m.judge.Census()
}

// ConfigsOf returns the configurations of an application; see [judge.Judge.ConfigsOf].
func (m *Monitor) ConfigsOf(key application.Key) map[catalog.Key]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.judge.ConfigsOf(key)
}

// Services returns the names of the services that each application provides or has provided.
func (m *Monitor) Services() map[application.Key][]string {
	services := map[application.Key][]string{}
	for _, r := range m.Census() {
		services[r.Key] = r.Services
	}
	return services
}

// MissingByService counts the instances of each service that are lost, no longer registered and not replaced.
func (m *Monitor) MissingByService() map[registry.ServiceKey]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.catchUp()
	return m.judge.MissingByService()
}

// Describe returns what the instances say about a client. connection may be empty. ip and named are the
// address and the application that the client states.
func (m *Monitor) Describe(connection registry.ClientID, ip, named string) application.Client {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.catchUp()
	return m.judge.Describe(connection, ip, named)
}

// catchUp gives the judge the waiting events, so that its answers agree with the registry.
func (m *Monitor) catchUp() {
	if m.startedAt != 0 {
		m.applyChanges()
	}
}

// endedProblem is a problem that has left the list, and when it did.
type endedProblem struct {
	problem problem.Problem
	at      int64
}

// Ended returns one entry for each problem of an application that has ended in the last day, oldest first. A
// restart forgets them.
func (m *Monitor) Ended() []problem.Problem {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := make([]problem.Problem, len(m.ended))
	for i := range m.ended {
		list[i] = m.ended[i].problem
	}
	return list
}

// noteEnded remembers the problems that have left the list.
func (m *Monitor) noteEnded(ended map[string]*problem.Problem, now int64) {
	seen := map[string]bool{}
	for _, p := range ended {
		if p.Service == nil || p.Severity == problem.Note || seen[p.Key()] {
			continue
		}
		seen[p.Key()] = true
		m.ended = append(m.ended[max(len(m.ended)+1-maxEnded, 0):], endedProblem{at: now, problem: problem.Problem{
			Kind: p.Kind, Subject: p.Subject, Severity: p.Severity, Since: p.Since, Service: p.Service, Application: p.Application, Incident: p.Incident,
		}})
	}
	m.ended = slices.DeleteFunc(m.ended, func(e endedProblem) bool { return now-e.at > (24 * time.Hour).Milliseconds() })
}
