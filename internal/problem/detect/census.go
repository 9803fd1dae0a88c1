package detect

import (
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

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

// ServicesOf returns the names of the services that an application provides or has provided.
func (m *Monitor) ServicesOf(key application.Key) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.catchUp()
	return m.judge.ServicesOf(key)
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
