package services

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// followInterval is how often the server is asked for new entries.
const followInterval = time.Second

// followHistory prints the latest entries and then new ones until ctx ends. If the server cannot
// be reached, it continues when the server is back.
func followHistory(ctx context.Context, c *remote.Client, f *historyFlags) error {
	feeds := f.feeds(c)
	for _, feed := range feeds {
		if err := feed.start(ctx); err != nil {
			return err
		}
	}
	entries, isCut, err := lastRows(ctx, c, feeds, f.limit)
	if err != nil {
		return err
	}
	f.noteOmissions(c, feeds[0], isCut)
	inCluster := feeds[0].position != ""
	if !inCluster {
		c.Servers = c.Servers[:1] // each standalone server has its own history
	}
	shown := entryColumns{namespace: f.showsNamespace(c), member: inCluster}
	layout := c.Layout(true)
	linkFetches(ctx, c, entries)
	if err := showMore(c, layout, entries, shown, true); err != nil {
		return err
	}
	ticker := time.NewTicker(followInterval)
	defer ticker.Stop()
	for failing := false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		entries, err := fresh(ctx, feeds)
		if err != nil && ctx.Err() == nil && !failing {
			fmt.Fprintf(c.Notes, "%s cannot get updates, retrying: %v\n", table.Now(), err)
		}
		if err == nil && failing {
			fmt.Fprintf(c.Notes, "%s following %s again\n", table.Now(), c.Server())
		}
		failing = err != nil
		linkFetches(ctx, c, entries)
		if err := showMore(c, layout, entries, shown, false); err != nil {
			return err
		}
	}
}

// fresh returns new entries of all feeds, oldest first.
func fresh(ctx context.Context, feeds []*feed) ([]entry, error) {
	var all []entry
	for _, f := range feeds {
		entries, err := f.fresh(ctx)
		if err != nil {
			inTime(all)
			return all, err
		}
		all = append(all, entries...)
	}
	inTime(all)
	return all, nil
}

// showMore prints further entries, as one JSON object per line or as rows of the same
// table.
func showMore(c *remote.Client, layout *table.Layout, entries []entry, shown entryColumns, heading bool) error {
	if c.JSON {
		enc := json.NewEncoder(c.Out)
		enc.SetEscapeHTML(false)
		for _, e := range entries {
			var v any = e.event
			if e.push != nil {
				v = e.push
			}
			if err := enc.Encode(v); err != nil {
				return err
			}
		}
		return nil
	}
	return layout.Print(c.Out, func(w io.Writer) {
		if heading {
			entryHeading(w, shown)
		}
		for _, e := range mergeMarks(entries) {
			e.row(w, shown)
		}
	})
}
