package listtest

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// maxFindings limits the findings from one fault to the next.
const maxFindings = 1000

// Judge keeps a record, and judges each fact as it is added. It is safe for concurrent use, and calls nothing.
type Judge struct {
	mu       sync.Mutex
	record   []line
	now      time.Time // of the last fact
	findings []Finding

	providers  map[Provider]*provider
	byService  map[string][]*provider
	unsettled  []*request // answered requests that may still be provisional
	observers  []*observer
	byName     map[string]*observer
	machines   map[string]*observer // the latest process of each
	redirected map[int]bool
	closed     map[int]time.Time
	returns    map[string][]time.Time
	lastReturn time.Time

	faults  int       // how many have begun
	calm    time.Time // zero during faults
	cluster *cluster  // nil unless the record is that of a simulation
}

// New returns a judge with an empty record.
func New() *Judge {
	return &Judge{
		providers: map[Provider]*provider{}, byService: map[string][]*provider{}, returns: map[string][]time.Time{},
		byName: map[string]*observer{}, machines: map[string]*observer{}, redirected: map[int]bool{}, closed: map[int]time.Time{},
	}
}

// Add records facts of the present moment.
func (j *Judge) Add(facts ...Fact) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, f := range facts {
		j.add(line{time.Now(), f})
	}
}

func (j *Judge) add(l line) {
	j.now = l.at
	j.record = append(j.record, l)
	l.fact.apply(j)
}

// Finding is a wrong list. [Judge.Explain] adds its history.
type Finding struct {
	At        time.Time
	Guarantee Guarantee
	Observer  string
	Provider  Provider // without a name if the whole list is concerned
	What      string

	from     time.Time // the beginning of its history
	fault    int       // how many faults had begun
	isReturn bool      // a History can withdraw it
}

func (f Finding) String() string {
	return fmt.Sprintf("%s: at %s, service %s: %s %s", f.Guarantee, clock(f.At), f.Provider.Service, f.Observer, f.What)
}

// Findings returns the lists that have broken a guarantee, oldest first. A list that stays wrong counts once for each [Fault].
func (j *Judge) Findings() []Finding {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.findings)
}

// finding returns a finding whose history begins with a request.
func (j *Judge) finding(g Guarantee, o *observer, r *request, format string, args ...any) Finding {
	return Finding{At: j.now, Guarantee: g, Observer: o.Name, Provider: r.Provider, What: fmt.Sprintf(format, args...), from: r.began}
}

func (j *Judge) report(f Finding) {
	f.fault = j.faults
	first, _ := slices.BinarySearchFunc(j.findings, f.fault, func(known Finding, fault int) int { return known.fault - fault })
	recent := j.findings[first:]
	repeats := func(known Finding) bool {
		return known.Guarantee == f.Guarantee && known.Observer == f.Observer && known.Provider == f.Provider && known.isReturn == f.isReturn
	}
	if len(recent) < maxFindings && !slices.ContainsFunc(recent, repeats) {
		j.findings = append(j.findings, f)
	}
}

func (Note) apply(*Judge) {}

func (Fault) apply(j *Judge) {
	j.faults++
	j.calm = time.Time{}
}

func (Calm) apply(j *Judge) {
	j.calm = j.now
	for _, p := range j.providers {
		j.awaitDeparture(p)
	}
}

func (f Check) apply(j *Judge) {
	j.sample(f)
	for _, o := range j.judged() {
		j.checkTimeLimits(o)
		for _, service := range o.services {
			j.checkSteady(o, service)
			j.checkOrder(o, service)
		}
		if o.serves {
			o.before = &snapshot{o.log, maps.Clone(o.lists)}
		}
	}
}

// track keeps the time since which a condition has held. That time is zero while the condition does not hold.
func (j *Judge) track(since *time.Time, holds bool) {
	if !holds {
		*since = time.Time{}
	} else if since.IsZero() {
		*since = j.now
	}
}

// lasts reports whether a condition has held for at least d.
func (j *Judge) lasts(since time.Time, d time.Duration) bool {
	return !since.IsZero() && j.now.Sub(since) >= d
}
