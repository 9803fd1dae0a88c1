package auth

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// A client keeps being refused if that has happened persistentCount times, within persistentTime or more.
	// An SDK that logs in again is not refused for so long.
	persistentCount = 3
	persistentTime  = 15 * time.Second
	// refusedClientTime is how long a client is remembered after its last refusal.
	refusedClientTime = 45 * time.Second
	// maxNamedClients limits the clients that the problem names, and maxClientText each of their texts, in bytes.
	maxNamedClients = 3
	maxClientText   = 200
)

// RefusedClient is an SDK that has been refused. Unlike a person, an SDK goes on trying, and rarely tells its
// application.
type RefusedClient struct {
	From netip.Addr
	// Connection is empty over HTTP. App and User are empty if they are unknown.
	Connection, App, User string
	// Resource is what the client has asked for. It has no name if that is unknown.
	Resource Resource
}

// NoteRefused records the refusal of an SDK, for the problem that names the clients that keep being refused. It
// copies what it keeps of client.
func (a *Authorizer) NoteRefused(client RefusedClient, refusal *Error) {
	if refusal.IsFinal() && !refusal.unknownKey { // unknown keys have a problem of their own
		client.User = cmp.Or(client.User, refusal.user)
		a.refusedClients.note(client, refusal.Text, a.guard.now())
	}
}

// IsFinal reports whether the same request would be refused again, until its credentials or their permissions change.
func (e *Error) IsFinal() bool {
	return slices.Contains([]Reason{NoCredentials, BadCredentials, BadToken, TokenExpired, Forbidden}, e.Reason)
}

type refusedID struct {
	from       netip.Addr
	connection string
}

// refusedRecord has the refusals of one client. Its texts are those of the last one.
type refusedRecord struct {
	from                     netip.Addr
	app, user, resource, why string
	first, last              time.Time
	count                    int
}

// refusedClients remembers up to maxRefusals clients. It is safe for concurrent use.
type refusedClients struct {
	mu      sync.Mutex
	records map[refusedID]*refusedRecord
}

func (r *refusedClients) note(client RefusedClient, why string, now time.Time) {
	keep := func(text string) string {
		return strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxClientText)], ""))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	record := r.records[refusedID{client.From, client.Connection}]
	if record == nil {
		if len(r.records) >= maxRefusals {
			return
		}
		if r.records == nil {
			r.records = map[refusedID]*refusedRecord{}
		}
		record = &refusedRecord{from: client.From, first: now}
		r.records[refusedID{client.From, keep(client.Connection)}] = record
	}
	record.last = now
	record.count++
	record.app = keep(client.App)
	record.user = keep(client.User)
	record.why = keep(why)
	if client.Resource.Name != "" {
		record.resource = keep(client.Resource.String())
	}
}

// persistent returns the clients that keep being refused. One client of each application comes first.
func (r *refusedClients) persistent(now time.Time) (list []refusedRecord) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.records, func(_ refusedID, record *refusedRecord) bool { return now.Sub(record.last).Abs() >= refusedClientTime })
	for _, record := range r.records {
		if record.count >= persistentCount && record.last.Sub(record.first) >= persistentTime {
			list = append(list, *record)
		}
	}
	slices.SortFunc(list, func(a, b refusedRecord) int {
		return cmp.Or(cmp.Compare(a.app, b.app), a.from.Compare(b.from), a.first.Compare(b.first))
	})
	var firsts, others []refusedRecord
	for i, record := range list {
		if i == 0 || record.app != list[i-1].app {
			firsts = append(firsts, record)
		} else {
			others = append(others, record)
		}
	}
	return append(firsts, others...)
}

// describeRefused returns a sentence about each of the first clients, and counts the other clients.
func describeRefused(list []refusedRecord) problem.Text {
	var sentences []problem.Text
	for _, record := range list[:min(len(list), maxNamedClients)] {
		details := []string{"no known user"}
		if record.user != "" {
			details[0] = "user " + record.user
		}
		if record.app != "" {
			details = append(details, "application "+record.app)
		}
		if record.resource != "" {
			details = append(details, record.resource)
		}
		sentences = append(sentences, problem.Textf("Client %s (%s): %s.", "客户端 %s 的原始信息：(%s) %s。", record.from, strings.Join(details, ", "), record.why))
	}
	if more := len(list) - maxNamedClients; more > 0 {
		sentences = append(sentences, problem.Textf("Other refused clients: %d.", "另有 %d 个客户端被拒绝。", more))
	}
	return problem.Join(slices.Compact(sentences)...)
}
