package configs

import (
	"io"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// State has the configurations, and the listeners that wait for their changes. The log changes it, and a
// [Store] reads it. It is safe for concurrent use.
type State struct {
	cfg         Config
	catalog     *catalog.Catalog
	keyring     Keyring
	table       table
	oversize    chan struct{}                           // signals that the history is too large
	unconverted chan struct{}                           // signals that the catalog may need its conversion
	awaited     atomic.Pointer[func(catalog.Key) bool]  // see [State.AwaitCopy]; nil if nothing is awaited
	guard       atomic.Pointer[func(catalog.Key) error] // see [State.GuardWrites]; nil if there is none
	holds       atomic.Bool                             // see [State.Hold]

	erasing       sync.RWMutex                  // read-locked by each erasure; see [State.PauseChanges]
	keptByRestore atomic.Pointer[[]catalog.Key] // see [State.RestoreNotes]

	subscribersMu sync.Mutex
	subscribers   map[*Subscriber]struct{}
}

// NewState returns a state without configurations.
func NewState(cfg Config) *State {
	return &State{
		cfg: cfg, catalog: catalog.New(), table: newTable(), subscribers: map[*Subscriber]struct{}{},
		oversize: make(chan struct{}, 1), unconverted: make(chan struct{}, 1),
	}
}

// Apply executes a committed command. With Snapshot, Backup and Restore, it makes State a
// state machine of the log.
func (s *State) Apply(data []byte, _ uint64, _ int64) command.Result {
	applied := s.catalog.Apply(data)
	s.announce(applied.Events)
	if len(applied.Erased) > 0 {
		s.eachSubscriber(func(sub *Subscriber) {
			if sub.Erased != nil {
				sub.Erased(applied.Erased)
			}
		})
	}
	return command.Result{Value: applied.Outcomes, Err: applied.Err, Unreadable: applied.Unreadable, Purges: applied.Purges}
}

// announce tells listeners and subscribers of new versions.
func (s *State) announce(events []catalog.Event) {
	if len(events) == 0 {
		return
	}
	s.table.markChanged(events)
	s.eachSubscriber(func(sub *Subscriber) {
		if sub.Changed != nil {
			sub.Changed(events)
		}
	})
	if s.catalog.Usage().OldBytes > s.historyLimit() {
		signal(s.oversize)
	}
	if !s.catalog.IsConverted() {
		signal(s.unconverted)
	}
}

// Snapshot captures the state; see [catalog.Catalog.Snapshot].
func (s *State) Snapshot() func(io.Writer) error { return s.catalog.Snapshot(catalog.Whole) }

// Backup is like Snapshot, without writes that are still being staged.
func (s *State) Backup() func(io.Writer) error { return s.catalog.Snapshot(catalog.Backup) }

// Comparable is like Backup, but short. Members compare its hash.
func (s *State) Comparable() func(io.Writer) error { return s.catalog.Snapshot(catalog.Digest) }

// Usage returns the number and size of the configurations.
func (s *State) Usage() catalog.Usage { return s.catalog.Usage() }

// WithErasures is [catalog.Catalog.WithErasures].
func (s *State) WithErasures() []*catalog.Config { return s.catalog.WithErasures() }

// HasErasures reports whether there is an erased version.
func (s *State) HasErasures() bool { return len(s.WithErasures()) > 0 }

// Restore reads a snapshot or backup. The returned function installs it.
func (s *State) Restore(r io.Reader) (install func(), err error) {
	replace, err := s.catalog.Restore(r)
	if err != nil {
		return nil, err
	}
	return func() {
		replace()
		signal(s.unconverted)
		signal(s.table.compareAll)
		s.eachSubscriber(func(sub *Subscriber) {
			if sub.Reset != nil {
				sub.Reset()
			}
		})
	}, nil
}

// Subscriber receives changes. Its functions may be nil. They are called by the goroutine that
// applies commands, so they must not block, write, subscribe or cancel.
type Subscriber struct {
	// Changed gets the new versions of one write, after they have become readable. It must not
	// modify the slice.
	Changed func([]catalog.Event)
	// Erased is like Changed, for the versions of one erasure.
	Erased func([]catalog.Event)
	// Reset is called when a snapshot or backup has replaced all configurations.
	Reset func()
}

// Subscribe reports changes to sub until cancel is called.
func (s *State) Subscribe(sub Subscriber) (cancel func()) {
	s.subscribersMu.Lock()
	defer s.subscribersMu.Unlock()
	s.subscribers[&sub] = struct{}{}
	return func() {
		s.subscribersMu.Lock()
		defer s.subscribersMu.Unlock()
		delete(s.subscribers, &sub)
	}
}

func (s *State) eachSubscriber(f func(*Subscriber)) {
	s.subscribersMu.Lock()
	defer s.subscribersMu.Unlock()
	for sub := range s.subscribers {
		f(sub)
	}
}
