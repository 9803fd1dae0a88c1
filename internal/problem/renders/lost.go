package renders

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/members"
)

const (
	// callHeard is the path of the call that asks a member which commands have reported to it.
	callHeard = "renders"
	// A report counts for heardTime. A command is lost after lostRounds more without one, so after about 45 s. The leader counts
	// rounds instead of time, because commands cannot report while it is paused or new.
	heardTime  = 15 * time.Second
	roundTime  = 5 * time.Second
	lostRounds = 6
)

// Run marks the commands whose reports have stopped, while this member is the leader. It returns nil when ctx ends.
func (d *Desk) Run(ctx context.Context) error {
	members.RunAsLeader(ctx, d.cfg.Log.IsLeader, func(term context.Context) {
		var silent map[string]int
		for sleep.For(term, roundTime) {
			silent = d.round(term, silent)
		}
	})
	return nil
}

// round returns for how many rounds each running command has been silent, by its run and its subject.
func (d *Desk) round(ctx context.Context, before map[string]int) (silent map[string]int) {
	now := d.cfg.Now()
	hasOld := false
	running := d.cfg.State.selected(func(r *record) bool {
		hasOld = hasOld || r.Exit != "" && now-r.ExitAt >= keepTime
		return r.Exit == ""
	})
	heard := d.recentlyHeard()
	if d.cfg.Members != nil && len(running) > 0 {
		for _, reply := range d.cfg.Members.Ask(ctx, callHeard, []byte("{}")) {
			var theirs []uint64
			_ = json.Unmarshal(reply.Answer, &theirs) // the commands of a member that does not answer turn to another
			heard = append(heard, theirs...)
		}
	}
	slices.Sort(heard)
	silent = map[string]int{}
	lost := map[string]string{}
	for _, r := range running {
		if _, isHeard := slices.BinarySearch(heard, hash(r.subject())); isHeard {
			continue
		}
		key := r.Run + r.subject()
		silent[key] = before[key] + 1
		if silent[key] > lostRounds {
			lost[r.subject()] = r.Run
		}
	}
	if len(lost) > 0 || hasOld {
		if err := d.propose(ctx, entry{Name: commandSweep, Lost: lost}); err != nil && ctx.Err() == nil {
			d.cfg.Logger.Warn("cannot record which commands of `rollcall render` have gone; it is tried again", "count", len(lost), "err", err)
		}
	}
	return silent
}

// recentlyHeard returns the hashes of the commands that have just reported to this member, and forgets the others.
func (d *Desk) recentlyHeard() []uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.heard, func(_ uint64, at time.Time) bool { return time.Since(at) >= heardTime })
	return slices.Collect(maps.Keys(d.heard))
}
