package detect

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// discreditMemory is how long no advice names a version that was suspect when it was replaced.
	discreditMemory = 7 * 24 * hour
	maxDiscredited  = 1000
)

// discredit says that the content of a trial was suspect when it was replaced.
type discredit struct {
	Trial configs.TrialID `json:"trial"`
	At    int64           `json:"at"`
}

// discredited has the times of the known discredits.
type discredited map[configs.TrialID]int64

// add records a discredit. If there are too many, it forgets the oldest.
func (d discredited) add(entry discredit) {
	if _, known := d[entry.Trial]; known {
		return
	}
	d[entry.Trial] = entry.At
	if len(d) <= maxDiscredited {
		return
	}
	oldest := entry.Trial
	for id, at := range d {
		if at < d[oldest] {
			oldest = id
		}
	}
	delete(d, oldest)
}

// since returns the discredits since a time.
func (d discredited) since(from int64) (list []discredit) {
	for id, at := range d {
		if at >= from {
			list = append(list, discredit{Trial: id, At: at})
		}
	}
	return list
}

// rollbackTarget returns the number of the version to go back to from v, the current version of c. That
// is the last normal one with other content that has been neither discredited nor rolled back since. It
// returns 0 if there is none or v is gray.
func (d discredited) rollbackTarget(c *catalog.Config, v *catalog.Version) int64 {
	if v.Gray != nil {
		return 0
	}
	normal := slices.DeleteFunc(slices.Clone(c.Versions), func(old *catalog.Version) bool { return old.Gray != nil })
	rejected := map[catalog.MD5]bool{v.MD5: true}
	for i, old := range slices.Backward(normal) {
		switch {
		case old.Op == catalog.Deleted || rejected[old.MD5]:
		case d[configs.TrialOf(c, old)] != 0:
			rejected[old.MD5] = true
		default:
			return old.Number
		}
		if i == 0 || !isRollback(c, old) {
			continue
		}
		replaced := normal[i-1]
		undoesRollback := i > 1 && isRollback(c, replaced) && normal[i-2].MD5 == old.MD5
		if !undoesRollback {
			rejected[replaced.MD5] = true
		}
	}
	return 0
}

// isRollback reports whether v is a copy of an earlier version, and not the promotion of a gray one.
func isRollback(c *catalog.Config, v *catalog.Version) bool {
	if v.CopyOf == 0 {
		return false
	}
	source := c.Version(v.CopyOf)
	return source == nil || source.Gray == nil
}
