package render

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
)

// maxRounds limits how often one pass reads configurations that keep changing.
const maxRounds = 10

// outcome is the result of a pass. It may be read once done is closed.
type outcome struct {
	done chan struct{}
	// err is nil if the program has everything. configsErr is nil if it has the latest versions, and listsErr if it has the latest lists.
	err, configsErr, listsErr error
	held                      map[rollcall.Service]error // services whose latest list was not used
}

func newOutcome() *outcome { return &outcome{done: make(chan struct{})} }

// trial says which changes an execution of the template leaves out. With the zero value, it has all.
type trial struct {
	withOldConfigs bool // use the versions that the program has
	// withOldNames leaves the new services out of the function services, except for admitted.
	withOldNames bool
	admitted     rollcall.Service
}

// pass brings the file up to date.
func (r *renderer) pass(ctx context.Context, o *outcome) {
	full, err := r.apply(ctx, trial{})
	o.err, o.configsErr, o.listsErr, o.held = err, err, err, full.held
	used := full
	switch {
	case ctx.Err() != nil:
		return
	case err == nil:
		full.dropUnused()
	case !r.isOnce && !errors.Is(err, errReload):
		used = r.salvage(ctx, o, full)
	}
	r.showWarnings(used, err == nil)
	if !r.isOnce && ctx.Err() == nil {
		r.judge(o, full, used)
	}
}

// salvage goes on without the part of a change that has failed: new versions, new services, or both. So one mistake does not freeze
// the lists of all. It returns the view that the program has got, or else the failed one.
func (r *renderer) salvage(ctx context.Context, o *outcome, failed *view) *view {
	var trials []trial
	hasNewConfig := failed.refusedConfig() != nil && len(r.services) > 0
	if hasNewConfig {
		trials = append(trials, trial{withOldConfigs: true})
	}
	if len(failed.newcomers) > 0 {
		trials = append(trials, trial{withOldNames: true})
	}
	if len(trials) == 2 {
		trials = append(trials, trial{withOldConfigs: true, withOldNames: true})
	}
	for _, t := range trials {
		v, err := r.apply(ctx, t)
		if errors.Is(err, errReload) || ctx.Err() != nil {
			break
		}
		if err != nil {
			continue
		}
		o.listsErr, o.held = nil, v.held
		if !t.withOldConfigs {
			o.configsErr = nil
		}
		if t.withOldNames && len(failed.newcomers) > 1 { // they take turns, so that only the faulty ones stay out
			r.turn++
			t.admitted = failed.newcomers[r.turn%len(failed.newcomers)]
			_, _ = r.apply(ctx, t) // o.err has the failure
		}
		return v
	}
	return failed
}

// apply executes the template and installs the result. If the last change was a moment ago, it collects further ones first.
func (r *renderer) apply(ctx context.Context, t trial) (*view, error) {
	reread := map[*config]configs.Config{}
	for rounds := 0; ; {
		v, content, err := r.execute(ctx, t, reread)
		if err == nil && r.file != nil {
			pause := r.file.pauseBefore(content, t != trial{})
			if pause > 0 {
				if !sleep.For(ctx, pause) {
					return v, context.Cause(ctx)
				}
				continue
			}
		}
		isWhole, readErr := v.readAgain()
		rounds++
		switch {
		case readErr != nil:
			return v, errors.Join(errUnsettled, err, readErr)
		case !isWhole && rounds == maxRounds:
			return v, errUnsettled
		case !isWhole:
			continue
		case err != nil:
			r.discover(ctx, v)
			return v, cmp.Or(v.missing, err)
		}
		return v, r.install(ctx, v, content)
	}
}

func (r *renderer) install(ctx context.Context, v *view, content []byte) error {
	if r.file == nil {
		_, err := r.client.Out.Write(content)
		return err
	}
	isChanged, err := r.file.install(ctx, content)
	switch {
	case err == nil:
		v.commit(content)
	case errors.Is(err, errReload):
		v.addDoubts()
	}
	if isChanged {
		r.note("updated %s", r.file.path)
	}
	return err
}

// discover follows what the template names after the place where it has failed. Otherwise a drain or a rollout would not
// learn that the file is out of date.
func (r *renderer) discover(ctx context.Context, failed *view) {
	if r.isOnce {
		return
	}
	v := r.newView(ctx, failed.trial, failed.reread, failed.unusable)
	v.isLenient = true
	_, _ = v.execute() // the first error is the one to report
}

// showWarnings notes the warnings of a view. If the view is complete, the subjects that it lacks are forgotten.
func (r *renderer) showWarnings(v *view, isComplete bool) {
	for _, subject := range slices.Sorted(maps.Keys(v.warnings)) {
		r.warn(subject, v.warnings[subject])
	}
	maps.Copy(r.warned, v.warnings)
	if !isComplete {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for subject := range r.warned {
		if _, isUsed := v.warnings[subject]; !isUsed {
			delete(r.warned, subject)
			delete(r.reported, subject)
		}
	}
}
