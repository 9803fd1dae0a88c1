package audit

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// kinds returns the kinds of records that the part is for.
func (p part) kinds() []history.Kind {
	switch p {
	case versions:
		return []history.Kind{history.ConfigChanged}
	case reads:
		return []history.Kind{history.ConfigRead, history.ConfigsSearched, history.Exported}
	case logins:
		return []history.Kind{history.LoggedIn}
	case refusals:
		return []history.Kind{history.AccessRefused}
	case clients:
		return []history.Kind{history.ConfigFetched, history.ChangeRequested}
	case addresses:
		return []history.Kind{history.ConfigFetched}
	default:
		return []history.Kind{
			history.AccountChanged, history.SettingChanged, history.SilenceAdded, history.SilenceEnded, history.ProblemResolved,
			history.MarkChanged, history.BackupMade, history.BackupRestored, history.ChangeRequested,
		}
	}
}

// gaps returns what the parts that a query asks for lack in its period. Nobody knows whom the missing records were about,
// so the other conditions of the query do not count.
func (t *Trail) gaps(ctx context.Context, f *history.Filter) (gaps []history.Gap, err error) {
	losses := history.Filter{
		Trails: true, Kinds: []history.Kind{history.Omitted, history.Lost}, Since: f.Since, Until: f.Until, Limit: 1, Uncounted: t.repeats.uncounted,
	}
	for _, p := range allParts() {
		if !slices.ContainsFunc(p.kinds(), f.AsksTrailFor) {
			continue
		}
		reach, isFull := t.parts[p].Reach()
		if begin := time.Now().Add(-reach); isFull && f.Since.Before(begin) {
			gaps = append(gaps, history.Gap{Trail: string(p), IsFull: true, Until: begin.UnixMilli()})
		}
		page, err := t.parts[p].Query(ctx, losses)
		if err != nil {
			return nil, err
		}
		for _, r := range page.Records {
			gaps = append(gaps, history.Gap{Trail: string(p), Until: cmp.Or(r.Repeat.Last, r.Event.At.Wall)})
		}
	}
	return gaps, nil
}

// noteOmission records that a part lacks a record, so that queries for this time report a gap.
func (r *Recorder) noteOmission(p part, why phrase.Phrase) {
	r.addCounted(p, history.Note{Kind: history.Omitted, Detail: why.Text, DetailCode: why.Code}, shortWindow, nil)
}

// noteUnlisted records that a request had more configurations than get records, because a query for one of the others finds nothing.
func (r *Recorder) noteUnlisted(p part) {
	r.noteOmission(p, phrase.New("configs-omitted", "a request had too many configurations to list them all", "一个请求涉及的配置过多，未能全部列出"))
}
