package judge

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Some clients end routinely: gunicorn replaces its workers, and jobs finish. Their ends say nothing about a new
// version, unless they come sooner than before. So the judge keeps a sample of how long such clients have lived with
// earlier versions. One client's lifetime is called a life, and the sample a turnover.

const (
	// turnoverTime is the longest life that is recorded. It is also how long a turnover is kept after its last life has
	// ended.
	turnoverTime = hour
	// sampleLives is the number of lives that are kept for one publication, and compared with a later one.
	sampleLives = 16
	// maxLives limits the lives of a turnover, which drops its oldest. maxTurnovers limits the turnovers, and further
	// ones are not recorded.
	maxLives     = 4 * sampleLives
	maxTurnovers = 4096
)

// Life is the lifetime of a client that has had the same content from its start to its end.
type Life struct {
	Key catalog.Key `json:"key"`
	// IP and App are the address and the application name that the client reports.
	IP   string      `json:"ip"`
	App  string      `json:"app,omitempty"`
	MD5  catalog.MD5 `json:"md5"`
	Born int64       `json:"born"`
	Left int64       `json:"left"`
}

// turnoverKey identifies the clients of a configuration that report the same name. It leaves out the address, because
// each run of a job may have a different one.
type turnoverKey struct {
	Config catalog.Key `json:"config"`
	App    string      `json:"app,omitempty"`
}

// turnover holds the latest lives of the clients with one key.
type turnover struct {
	Key turnoverKey `json:"key"`
	// Since is the end of the first life that was recorded.
	Since int64      `json:"since"`
	Lives []pastLife `json:"lives"` // oldest first
}

type pastLife struct {
	IP string `json:"ip"`
	// Origin identifies the [Publication] that the client had.
	Origin int64 `json:"origin"`
	Born   int64 `json:"born"`
	Left   int64 `json:"left"`
}

// RecordLife records how long a client has lived. It reports whether the other members need to learn of that.
func (j *Judge) RecordLife(l Life) bool {
	// A starting client of 1.x adds its keys one by one, and each new list of keys is a new listener.
	if length := l.Left - l.Born; length < second || length > turnoverTime || j.Config == nil || l.Key.WrittenByFramework() {
		return false
	}
	c := j.Config(l.Key)
	live := liveVersions(c)
	i := slices.IndexFunc(live, func(v *catalog.Version) bool { return v.MD5 == l.MD5 })
	key := turnoverKey{l.Key, l.App}
	if i < 0 || j.turnovers[key] == nil && len(j.turnovers) >= maxTurnovers {
		return false
	}
	if j.turnovers[key] == nil {
		j.turnovers[key] = &turnover{Key: key, Since: l.Left}
		j.revision++
	}
	j.turnovers[key].add(pastLife{IP: registry.CanonicalIP(l.IP), Origin: originOf(c, live[i]).ID, Born: l.Born, Left: l.Left})
	return true
}

// add adds a life. If its publication already has sampleLives lives, it replaces the oldest of them, so that a crash
// loop cannot push out the lives from before it.
func (t *turnover) add(next pastLife) {
	if slices.Contains(t.Lives, next) {
		return
	}
	var same []int
	for i, l := range t.Lives {
		if l.Origin == next.Origin {
			same = append(same, i)
		}
	}
	if len(same) >= sampleLives {
		t.Lives = slices.Delete(t.Lives, same[0], same[0]+1)
	}
	t.Lives = append(t.Lives[max(len(t.Lives)+1-maxLives, 0):], next)
}

// continueLife removes the life that was recorded for a client which has only reconnected. It reports whether there was
// one.
func (j *Judge) continueLife(r *Resume) (hadEnded bool) {
	for _, key := range r.Keys {
		t := j.turnovers[turnoverKey{key, r.App}]
		if t == nil {
			continue
		}
		for i, l := range slices.Backward(t.Lives) {
			if l.IP == r.IP && l.Left <= r.Since+clockSlack && r.Since-l.Left <= resumeWindow {
				t.Lives = slices.Delete(t.Lives, i, i+1)
				hadEnded = true
				break
			}
		}
	}
	return hadEnded
}

func (j *Judge) sweepTurnovers() {
	maps.DeleteFunc(j.turnovers, func(_ turnoverKey, t *turnover) bool {
		return len(t.Lives) == 0 || j.Now-t.Lives[len(t.Lives)-1].Left > turnoverTime
	})
}

// lifespan says how long some clients usually live. The zero value means that they do not usually end.
type lifespan struct {
	least, most int64
	// observed has the shortest and the longest life of the sample.
	observed Range
	// regularSince is the time since which the clients are known to end routinely. It is 0 until a second generation of
	// them has ended, because a single deployment also ends one generation.
	regularSince int64
}

// isReached reports whether a client that has lived for life has reached the usual age, so that its end is not
// suspicious.
func (s lifespan) isReached(life int64) bool { return s.most > 0 && life >= s.least }

// suddenTime returns how soon after a fetch the end of a client is suspicious even at the usual age. It grows with the
// lifespan, because a client that lives for minutes seldom ends within seconds of a fetch by chance.
func (s lifespan) suddenTime() int64 { return min(max(s.least/10, immediateCrashTime), survivalTime) }

// lifespanBefore returns the usual lifespan of the clients named app, from their lives with the unsuspected
// publications before p. For example, if they have lived for 40 to 60 s, then 30 to 120 s are usual. It returns the
// zero value if there are fewer than two such lives.
func (j *Judge) lifespanBefore(p Publication, app string) (s lifespan) {
	t := j.turnovers[turnoverKey{p.Key, app}]
	if t == nil {
		return lifespan{}
	}
	var lengths []int64
	for _, l := range slices.Backward(t.Lives) {
		if len(lengths) == sampleLives || l.Origin >= p.Origin || j.isSuspected(Publication{p.Key, l.Origin}) {
			continue
		}
		lengths = append(lengths, l.Left-l.Born)
		if l.Born >= t.Since {
			s.regularSince = t.Since
		}
	}
	if len(lengths) < 2 {
		return lifespan{}
	}
	slices.Sort(lengths)
	s.observed = Range{lengths[0], lengths[len(lengths)-1]}
	s.least = lengths[len(lengths)/8] * 3 / 4 // the shortest eighth may have crashed
	// Very different lives belong to different programs with one name. Without the second bound, a job that runs for
	// 5 s and pods that were replaced after an hour would make every age between them usual.
	s.most = min(2*lengths[len(lengths)-1], 8*s.least)
	return s
}
