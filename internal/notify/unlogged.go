package notify

import (
	"context"
	"maps"
	"slices"
	"time"
)

// A leader that is losing its majority can still send, but can no longer store what it has sent. The next
// leader may never see such a problem. So the sender remains responsible for its end until the log has it.

// dropProgress forgets the leader's progress, except for the openings that the log lacks.
func (w *worker) dropProgress() {
	if w.progress == nil {
		return
	}
	for id, r := range w.progress.Problems {
		if r.Sent && !w.saved.Problems[id].Sent {
			w.unlogged.Problems[id] = r
		}
	}
	w.progress = nil
	w.following = time.Now()
}

// loadProgress begins the leader's work with the progress in the log, and the openings that it lacks.
func (w *worker) loadProgress() {
	w.dropProgress()
	w.leading = time.Now()
	w.nextSave = time.Time{}
	w.pacer = newPacer()
	w.saved = w.deps.State.progress(w.target.Name)
	w.progress = w.saved.clone()
	w.forgetLogged(w.saved)
	maps.Copy(w.progress.Problems, w.unlogged.Problems)
	w.unlogged = newProgress()
}

// forgetLogged forgets the openings whose ends the leader will send. A chat gets one end for an incident.
func (w *worker) forgetLogged(logged *progress) {
	incidents := map[string]bool{}
	for id, r := range logged.Problems {
		if r.Sent || r.Ended != 0 {
			delete(w.unlogged.Problems, id)
			incidents[r.Incident] = true
		}
	}
	if w.format.isChat() {
		maps.DeleteFunc(w.unlogged.Problems, func(_ string, r record) bool { return r.Incident != "" && incidents[r.Incident] })
	}
}

// endUnlogged sends the ends of the openings that the log lacks, while another member leads. A member that is
// cut off waits, because it cannot know whether a problem is over.
func (w *worker) endUnlogged(ctx context.Context) {
	if len(w.unlogged.Problems) == 0 {
		return
	}
	if !w.deps.Log.HasLeader() || w.deps.Log.Sync(ctx) != nil {
		w.following = time.Now()
		return
	}
	w.forgetLogged(w.deps.State.progress(w.target.Name))
	view := w.deps.Problems()
	all := view.Open
	view.Open = nil
	for i := range all {
		if _, isOwn := w.unlogged.Problems[all[i].ID()]; isOwn {
			view.Open = append(view.Open, all[i])
		}
	}
	plan := planner{target: &w.target, composer: w.composer(), progress: w.unlogged, now: time.Now(), leading: w.following}
	events := slices.DeleteFunc(plan.problemEvents(view), func(e event) bool { return e.Type != typeEnded })
	if w.format.isChat() {
		events = plan.withoutEarlyEnds(events)
	}
	items := itemsOf(events, w.format.isChat())
	w.outbox.keep(items)
	w.deliver(ctx, w.unlogged, w.outbox, items, w.deps.Log.HasLeader)
}
