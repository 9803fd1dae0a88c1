package inspect

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

const (
	// explainHistory is how many entries of the history an explanation carries.
	explainHistory = 20
	// maxPages bounds how much of the history is read for one explanation. One page
	// reads up to 32 MiB, and the whole history has 256 MiB by default.
	maxPages = 16
	// searchPage is how many records are held at once in the search for the latest change.
	searchPage = 1000
)

// past is what the history says about a question.
type past struct {
	records   []history.Record // newest first; one more than an explanation carries, if there are so many
	partial   bool             // not all of the stored history was searched
	change    *history.Record  // see [opsv1.Explanation.Change]; may be nil
	elsewhere []opsv1.Service
}

// filter selects the records that the question is about.
func (q *Question) filter() history.Filter {
	return history.Filter{
		Namespace: q.Service.Namespace, Group: q.Service.Group, Service: q.Service.Name,
		IP: q.Instance.IP, Port: q.Instance.Port, Cluster: q.Instance.Cluster,
	}
}

// readPast finds out how the present state came about.
func (in *Inspector) readPast(ctx context.Context, q *Question, now *opsv1.Explanation) (past, error) {
	var p past
	var err error
	f := q.filter()
	if p.records, p.partial, err = in.newest(ctx, f, explainHistory+1); err != nil {
		return p, err
	}
	if now.Exists && (len(now.Candidates) > 0 || !q.aboutOne()) {
		err = in.findChange(ctx, f, &p)
		return p, err
	}
	if err := in.findRemoval(ctx, q, f, &p); err != nil {
		return p, err
	}
	if p.change != nil && isExpiryOfService(&p.change.Event) {
		f.Kinds = []registry.EventKind{registry.InstanceRemoved}
		last, partial, err := in.newest(ctx, f, 1)
		if err != nil {
			return p, err
		}
		p.partial = p.partial || partial
		if len(last) > 0 {
			p.change = &last[0]
		}
	}
	p.elsewhere, err = in.elsewhere(ctx, q)
	return p, err
}

// findChange sets p.change to the newest record that has changed what callers get. p.records holds the newest of the records
// that f selects. Any number of others may follow the change, such as those of repeated drains.
func (in *Inspector) findChange(ctx context.Context, f history.Filter, p *past) error {
	isChange := func(e *registry.Event) bool { return e.Revision != 0 && !isExpiryOfService(e) }
	p.change = find(p.records, isChange)
	if p.change != nil || len(p.records) <= explainHistory {
		return nil
	}
	f.Before = p.records[len(p.records)-1].Seq
	f.Limit = searchPage
	for range maxPages {
		page, err := in.cfg.Changes.Query(ctx, f)
		if err != nil {
			return err
		}
		p.partial = p.partial || page.Damaged > 0
		p.change = find(page.Records, isChange)
		if p.change != nil || !page.Truncated {
			return nil
		}
		f.Before = page.Cursor
	}
	p.partial = true
	return nil
}

// isExpiryOfService reports whether the registry has removed a service for being empty. That changes nothing for
// callers, so the removal of its last instance stays the latest change.
func isExpiryOfService(e *registry.Event) bool {
	return e.Kind == registry.ServiceRemoved && e.Cause.Kind == command.CauseExpiry
}

// findRemoval sets p.change to the record that explains why an instance, or a whole service,
// does not exist: its removal, or its creation when the history has no removal. The
// record is nil when there is neither. f selects the records of the instance or the
// service; p.records holds the newest of them.
func (in *Inspector) findRemoval(ctx context.Context, q *Question, f history.Filter, p *past) error {
	f.Kinds = []registry.EventKind{registry.InstanceRemoved, registry.InstanceRegistered}
	if !q.aboutOne() {
		f.Kinds = []registry.EventKind{registry.ServiceRemoved, registry.ServiceCreated}
	}
	p.change = find(p.records, func(e *registry.Event) bool { return slices.Contains(f.Kinds, e.Kind) })
	if p.change != nil {
		return nil
	}
	found, partial, err := in.newest(ctx, f, 1)
	p.partial = p.partial || partial
	if len(found) > 0 {
		p.change = &found[0]
	}
	return err
}

// find returns the first record whose event matches, nil when there is none.
func find(records []history.Record, match func(*registry.Event) bool) *history.Record {
	for i := range records {
		if match(&records[i].Event) {
			return &records[i]
		}
	}
	return nil
}

// newest returns the newest n records that f selects. partial is true if it skipped damaged
// records, or found fewer and stopped before the end of the history.
func (in *Inspector) newest(ctx context.Context, f history.Filter, n int) (records []history.Record, partial bool, err error) {
	for range maxPages {
		f.Limit = n - len(records)
		page, err := in.cfg.Changes.Query(ctx, f)
		if err != nil {
			return nil, false, err
		}
		records = append(records, page.Records...)
		partial = partial || page.Damaged > 0
		if !page.Truncated || len(records) >= n {
			return records, partial, nil
		}
		f.Before = page.Cursor
	}
	return records, true, nil
}
