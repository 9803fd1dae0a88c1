package configs

import (
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// table records which listener holds which content of which key. It belongs to one member and is
// not in the log.
type table struct {
	// mu guards the table and all its topics, entries and listeners. The catalog's lock may be
	// taken while it is held.
	mu        sync.Mutex
	topics    map[string]*topic
	listeners map[*Listener]struct{}
	// timed has the listeners with notices that may need repeating.
	timed map[*Listener]struct{}
	// idle has the listeners between two polls, the longest idle first.
	idle map[pollID][]*Listener
	// changed has the topics whose listeners are yet to be compared.
	changed map[*topic]struct{}
	// busy has the topics that were compared just now, and when they may be again.
	busy map[*topic]time.Time

	// trials follows the listeners of recently published contents, by canonical key.
	trials map[catalog.Key][]*trial

	listens, looping int
	longNames        int // what the names of the topics count; see nameUnit
	notices          int64

	work, compareAll chan struct{} // wake [Store.deliver]
}

func newTable() table {
	return table{
		topics: map[string]*topic{}, listeners: map[*Listener]struct{}{}, timed: map[*Listener]struct{}{}, idle: map[pollID][]*Listener{},
		changed: map[*topic]struct{}{}, busy: map[*topic]time.Time{}, work: make(chan struct{}, 1), compareAll: make(chan struct{}, 1),
		trials: map[catalog.Key][]*trial{},
	}
}

// topic is a key that has listeners, as they spelled it. So a key of the default namespace may
// have two topics.
type topic struct {
	name  string // "namespace/group/dataId"; valid names have no slash
	first *entry
}

// nameSize is enough for the topic names of ASCII keys, so that a look-up does not allocate.
const nameSize = maxNamespace + maxGroup + maxDataID + 2

// nameUnit is the length of a name that needs as much memory as a listen, in bytes.
const nameUnit = 200

// quota returns what counts against [Config.MaxListens]. The caller holds t.mu.
func (t *table) quota() int { return t.listens + t.longNames }

func appendName(b []byte, key catalog.Key) []byte {
	b = append(append(b, key.Namespace...), '/')
	b = append(append(b, key.Group...), '/')
	return append(b, key.DataID...)
}

func (t *topic) key() (key catalog.Key) {
	key.Namespace, key.DataID, _ = strings.Cut(t.name, "/")
	key.Group, key.DataID, _ = strings.Cut(key.DataID, "/")
	return key
}

// entry is one listened key of one listener. It has 64 bytes.
type entry struct {
	listener   *Listener
	topic      *topic // nil after the entry was removed
	prev, next *entry // among the entries of the topic

	held  catalog.MD5 // the content that the client last listened with or fetched
	since int64       // when held last changed, in milliseconds
	// due is when to repeat the notice, in ticks since the listener was created.
	due uint32
	// tries counts the notices, and reports the answers to listens, that named the current
	// difference.
	tries, reports uint8
	flags          uint8
}

// The flags of an entry.
const (
	// pending: a notice is to be sent.
	pending = 1 << iota
	// told: the client knows of a difference, and may have read other content than held.
	told
	// queued and watched: the entry is in Listener.queue and Listener.watched.
	queued
	watched
	// onTrial: the client has changed to the content of a [trial]. failedTrial: its instances have
	// failed since.
	onTrial
	failedTrial
)

// loopReports is the number of reports of one difference from which a client counts as looping.
const loopReports = 10

func (t *table) topic(key catalog.Key) *topic {
	var buf [nameSize]byte
	return t.topics[string(appendName(buf[:0], key))]
}

// spellings returns the topics of a canonical key. They may be nil.
func (t *table) spellings(key catalog.Key) [2]*topic {
	found := [2]*topic{t.topic(key)}
	if key.Namespace == catalog.DefaultNamespace {
		key.Namespace = ""
		found[1] = t.topic(key)
	}
	return found
}

// add adds an entry for a valid key that l does not listen to yet.
func (t *table) add(l *Listener, key catalog.Key) *entry {
	tp := t.topic(key)
	if tp == nil {
		var buf [nameSize]byte
		tp = &topic{name: string(appendName(buf[:0], key))}
		t.topics[tp.name] = tp
		t.longNames += len(tp.name) / nameUnit
	}
	e := &entry{listener: l, topic: tp, next: tp.first}
	if e.next != nil {
		e.next.prev = e
	}
	tp.first, l.entries[tp] = e, e
	t.listens++
	return e
}

func (t *table) remove(e *entry) {
	t.noteDeparture(e)
	t.setReports(e, 0)
	if e.next != nil {
		e.next.prev = e.prev
	}
	if e.prev != nil {
		e.prev.next = e.next
	} else if e.topic.first = e.next; e.next == nil {
		delete(t.topics, e.topic.name)
		t.longNames -= len(e.topic.name) / nameUnit
	}
	delete(e.listener.entries, e.topic)
	*e = entry{}
	t.listens--
}

// setReports sets e.reports, and keeps the count of looping entries.
func (t *table) setReports(e *entry, n uint8) {
	if e.reports == loopReports {
		t.looping--
	}
	if e.reports = min(n, loopReports); e.reports == loopReports {
		t.looping++
	}
}

// markChanged queues the topics of new versions for [Store.deliver], and begins their trials.
func (t *table) markChanged(events []catalog.Event, all *catalog.Catalog) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range events {
		t.updateTrials(all, &events[i])
		if !events[i].Delivered {
			continue
		}
		for _, tp := range t.spellings(events[i].Key) {
			if tp != nil {
				t.changed[tp] = struct{}{}
				signal(t.work)
			}
		}
	}
}

// settle ends the notices for an entry whose client has the current content.
func (e *entry) settle() { e.flags, e.tries = e.flags&^(pending|told), 0 }

// notify queues a notice unless one is pending, and reports whether the listener must be woken.
func (e *entry) notify() (wake bool) {
	l := e.listener
	if e.flags&queued == 0 {
		l.queue = append(l.queue, e)
	}
	e.flags |= pending | queued
	wake, l.woken = !l.woken, true
	return wake
}
