package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// simRepeat is the pause before a notice is repeated. It is short, so that clusters settle soon.
	simRepeat = time.Second
	// simFutile is how often in a row a listener may be told of a key that has not changed.
	simFutile = 3
)

// simListener is a program that listens to configurations, and changes to a random member every few
// seconds.
type simListener struct {
	*configWorkload
	client catalog.Client
	random *rand.Rand
	keys   []catalog.Key
	latest map[catalog.Key]int64 // the newest version that the member had at the last fetch
	futile map[catalog.Key]int

	heldMu sync.Mutex
	held   map[catalog.Key]*catalog.Version
}

func newSimListener(c *configWorkload, number int, random *rand.Rand) *simListener {
	l := &simListener{
		configWorkload: c, random: random, client: catalog.Client{Address: fmt.Sprint("10.2.0.", number), Tag: pick(random, "", "canary")},
		held: map[catalog.Key]*catalog.Version{}, latest: map[catalog.Key]int64{}, futile: map[catalog.Key]int{},
	}
	for _, key := range []catalog.Key{simKey("counter"), simKey("churn"), simKey("absent")} {
		key.Namespace = pick(random, "", catalog.DefaultNamespace)
		l.keys = append(l.keys, key)
	}
	return l
}

func (l *simListener) version(key catalog.Key) *catalog.Version {
	l.heldMu.Lock()
	defer l.heldMu.Unlock()
	return l.held[key]
}

func (l *simListener) holdings() (list []configs.Known) {
	for _, key := range l.keys {
		list = append(list, configs.Known{Key: key, MD5: l.version(key).Sum()})
	}
	return list
}

// poll makes one long poll.
func (l *simListener) poll() (pause time.Duration) {
	run := l.world.anyMember(l.random)
	if run == nil {
		return time.Second
	}
	changed, _ := run.components.configs.Poll(l.world.ctx, l.client, l.holdings(), 5*time.Second) // after an error it tries another member
	for _, key := range changed {
		l.fetch(run, key)
	}
	return 10 * time.Millisecond
}

// connect listens on one connection until its member fails, or by chance while the clients are busy.
// It loses notices, like the SDKs for Go and Python.
func (l *simListener) connect() (pause time.Duration) {
	w := l.world
	run := w.anyMember(l.random)
	if run == nil {
		return time.Second
	}
	woken := make(chan struct{}, 1)
	listener := run.components.configs.NewListener(l.client, simRepeat, func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	})
	defer listener.Close()
	changed, _ := listener.Listen(w.ctx, l.holdings()) // no limit is reached
	for lost := false; w.ctx.Err() == nil && !run.ended.Load() && !run.paused.isClosed(); {
		for _, key := range changed {
			v, ok := l.fetch(run, key)
			if !ok {
				return time.Second
			}
			listener.Fetched(key, v)
		}
		if w.busy.Load() && l.random.IntN(10) == 0 {
			break
		}
		select {
		case <-woken:
		case <-time.After(time.Second):
		}
		changed = listener.Take(nil, len(l.keys)+1)
		if len(changed) > 0 {
			lost = !lost && l.random.IntN(3) == 0
			if lost {
				changed = nil
			}
		}
	}
	return 10 * time.Millisecond
}

// fetch reads a key of which the member has said that it has changed.
func (l *simListener) fetch(run *simRun, key catalog.Key) (v *catalog.Version, ok bool) {
	if run.ended.Load() {
		return nil, false
	}
	var latest int64
	if c := run.components.configs.Peek(key); c != nil {
		latest = slices.MaxFunc(c.Versions, func(a, b *catalog.Version) int { return int(a.ID - b.ID) }).ID
	}
	if held := l.version(key); held != nil && latest < held.ID && key.DataID == "counter" {
		l.sentBack.reportf("machine %d reports a change of %s to a listener with version %d, which it lacks", run.machine.number, key, held.Number)
	}
	if v, ok = l.read(run, key, &l.client); !ok {
		return nil, false
	}
	if latest != l.latest[key] {
		l.latest[key] = latest
		l.futile[key] = 0
	} else if l.futile[key]++; l.futile[key] > simFutile {
		l.loops.reportf("machine %d reports %s again and again", run.machine.number, key)
	}
	l.heldMu.Lock()
	defer l.heldMu.Unlock()
	l.held[key] = v
	return v, true
}

func (l *simListener) hasLast() error {
	for _, run := range l.world.serving() {
		for _, key := range l.keys {
			if have, want := l.version(key), run.components.configs.Peek(key).Choose(&l.client); have.Sum() != want.Sum() {
				return fmt.Errorf("%s has version %d of %s, and machine %d has %d", l.client.Address, numberOf(have), key, run.machine.number, numberOf(want))
			}
		}
	}
	return nil
}
