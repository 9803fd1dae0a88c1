package listtest

import (
	"fmt"
	"time"
)

// Fact is a line of a record. The judge keeps it, so its slices and maps must not change.
type Fact interface{ apply(*Judge) }

// Provider is a client that registers entries of one service. It makes one request at a time.
type Provider struct{ Service, Name string }

// Entry is an entry of a list.
type Entry struct {
	Provider  string // the name
	Address   string
	Version   string `json:",omitempty"` // stands for the metadata
	Unhealthy bool   `json:",omitempty"`
	Drained   bool   `json:",omitempty"`
}

// String returns a text like "80:a7" for version 7 of the provider a at the address 80.
func (e Entry) String() string {
	text := e.Address
	if e.Provider != e.Address {
		text += ":" + e.Provider
	}
	text += e.Version
	if e.Unhealthy {
		text += "(unhealthy)"
	}
	if e.Drained {
		text += "(drained)"
	}
	return text
}

func (e Entry) sameAddress(other Entry) bool {
	return e.Provider == other.Provider && e.Address == other.Address
}

func (e Entry) sameVersion(other Entry) bool {
	return e.sameAddress(other) && e.Version == other.Version
}

// Op is what a request does.
type Op string

// A registration replaces all entries of its provider, and a deregistration removes all.
const (
	Register   Op = "register"
	Deregister Op = "deregister"
	Drain      Op = "drain"
)

// Request says that a request begins.
type Request struct {
	Provider
	Op      Op
	Entries []Entry // those that it names
	HTTP    bool
	Member  string // empty if it is not known
	Conn    int    // the number of its connection; 0 if it has none, or that is not known
}

// Answer ends the last request of a provider.
type Answer struct {
	Provider
	OK  bool
	Log Log // of the request's member, if that is known
}

// Stop says that the process of a provider has ended.
type Stop struct {
	Provider
	// SDK selects the deadlines for health of a gRPC provider in a simulation. Without it, only the removal is timed.
	SDK SDK `json:",omitempty"`
}

// Steady says that every list must have a provider as healthy from now on, until it deregisters or stops.
type Steady struct {
	Provider
	Ended bool // the provider is steady no longer
}

// Uncertain says that a member may lose the last registration of an HTTP provider. Heartbeats would then keep the
// former metadata alive.
type Uncertain struct{ Provider }

// Exit says that the member of a machine has stopped, and has lost the requests that it had not replicated. A simulation
// needs no such fact, because it shows the logs.
type Exit struct{ Machine string }

// Observer describes a member or a listener. Without this fact, an observer is a listener with the zero values.
type Observer struct {
	Name string
	// Machine is set for a process of a member, which replaces the former process of that machine.
	Machine string
	// Ordered says that no list is older than the one before. A listener's can be, if it moves to an isolated member.
	Ordered bool
	// Delay is what its SDK adds to RecoveryTime.
	Delay time.Duration
	// Services are those of which it must get lists.
	Services []string
}

// List is a member's list, or the last one of which an SDK has told a listener.
type List struct {
	Observer, Service string
	Entries           []Entry
}

// Change is a change of one instance at a member, which may be undone too soon to show in a [List].
type Change struct {
	Member, Service string
	Before, After   []Entry
	Cause           string
}

// History has what the member of a machine has recorded about the instance of a provider.
type History struct {
	Provider
	Machine string
	Events  []Event // oldest first
}

// Event is a line of a [History].
type Event struct {
	Op     Op     // Register if the instance appeared, Deregister if a request removed it, and otherwise empty
	Client string // the ID of its connection, or empty
	Text   string
	// Overruled says that the log has replaced a provisional change of the member.
	Overruled bool `json:",omitempty"`
}

// Fault says that a fault begins. A record begins as if a fault lasted.
type Fault struct{ What string }

// Calm says that all faults have ended, and that the connections of stopped providers are closed.
type Calm struct{}

// Note is a text for the history of a finding. Service and Observer limit the findings that show it.
type Note struct{ Service, Observer, Text string }

// Check applies the time limits to the lists that the observers hold. Only a simulation sets the fields.
type Check struct {
	Logs     map[string]Log `json:",omitempty"` // of the members that serve; the others are not judged
	Carrying []int          `json:",omitempty"` // the connections whose messages arrive
}

// Log is the state of a member's log.
type Log struct {
	Applied     uint64 // 0 if it is not known
	Provisional bool   // the member may have changes that the log lacks
}

// Cluster is what a simulation knows about the members. It comes after each step of a fault, and before each [Check].
type Cluster struct {
	Members    []Member  // those that run
	Leader     string    // the machine of the latest leader
	Majority   bool      // most voters work, and reach each other quickly
	Throttled  bool      // each such majority has a link of low bandwidth
	Silent     bool      // a majority can neither hear some member, nor tell that it has stopped
	Unreached  bool      // the leader cannot connect to some machine
	Degraded   bool      // a member is paused or has a bad disk, or a link is cut or slow between members that are not isolated
	Disturbed  bool      // there has been a fault, and clients may still be changing members because of it
	Overlapped bool      // two faults have overlapped during this disturbance
	Changed    time.Time // of the last step of a fault
}

// Member is the state of one process.
type Member struct {
	Name      string
	Started   time.Time
	Ready     bool // by its own opinion
	Current   bool // it is not behind, and reaches a leader that can commit
	Leads     bool
	HasLeader bool // by its own opinion
	Late      bool // by its own opinion, it is behind or has changes that the log lacks
	Isolated  bool // all its links to other members are cut
}

// Connection says which connection a provider uses from now on; 0 for none.
type Connection struct {
	Provider
	Conn int
}

// Subscription says on which connection a listener has all its subscriptions; 0 for none. The judge compares such a
// listener with its member, and other observers with the providers.
type Subscription struct {
	Listener, Member string
	Conn             int
}

// Redirect says that a member has asked the client of a connection to move.
type Redirect struct{ Conn int }

// Return says that a member has seen the client of an awaited instance register again. Instance is any unique name.
type Return struct{ Instance string }

// Close says that a member has learned that the client has closed a connection.
type Close struct{ Conn int }

func (r Request) describe() string {
	text := fmt.Sprint(r.Op, " ", r.Entries)
	if r.Member != "" {
		text += " at " + r.Member
	}
	return text
}
