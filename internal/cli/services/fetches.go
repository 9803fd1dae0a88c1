package services

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

const (
	kindFetched = "config fetched"
	// fetchWindow is how long before a failure a fetch is mentioned, in milliseconds.
	fetchWindow = 10 * 60 * 1000
	// maxLinked limits the failures for which one command asks the server.
	maxLinked = 20
)

func isFailure(e *opsv1.Event) bool {
	return e != nil && e.Instance != nil && (e.Kind == "removed" || e.Kind == "unhealthy")
}

// linkFetches gives the newest failures of instances the last change that their address
// fetched shortly before. The links are an addition, so an error only ends the search.
func linkFetches(ctx context.Context, c *remote.Client, entries []entry) {
	asked := 0
	for i := range slices.Backward(entries) {
		e := entries[i].event
		if c.JSON || !isFailure(e) {
			continue
		}
		asked++
		if asked > maxLinked {
			return
		}
		fetch, err := lastFetchOfChange(ctx, c, e)
		if err != nil {
			return
		}
		entries[i].fetch = fetch
	}
}

// lastFetchOfChange returns the last fetch of a new version by the address of a failure, or nil. Every start fetches
// old versions too.
func lastFetchOfChange(ctx context.Context, c *remote.Client, failure *opsv1.Event) (*opsv1.Event, error) {
	var found opsv1.History
	q := remote.Query("kind", kindFetched, "ip", failure.Instance.IP, "limit", "500",
		"since", strconv.FormatInt(failure.Time-fetchWindow, 10), "until", strconv.FormatInt(failure.Time, 10))
	err := c.Get(ctx, "/history", q, &found)
	i := slices.IndexFunc(found.Events, func(e opsv1.Event) bool { return e.Config != nil && e.Config.Fresh })
	if err != nil || i < 0 {
		return nil, err
	}
	return &found.Events[i], nil
}

// afterFetch says how long after a fetch the entry happened, or returns "".
func (e *entry) afterFetch() string {
	if e.fetch == nil {
		return ""
	}
	return fmt.Sprintf("%s after a client at its address fetched version %d of %s", table.Age(new(e.time-e.fetch.Time)), e.fetch.Config.Version, configName(e.fetch.Config))
}

// configName returns the name of a configuration as `rollcall config` takes it.
func configName(c *opsv1.EventConfig) string {
	return strings.TrimPrefix(c.Group+"/", remote.DefaultGroup+"/") + c.DataID
}

// configWords returns the subject and the cause of an event about a configuration.
func configWords(v *opsv1.Event) (about, why string) {
	// The detail names the version and the key, which have their own columns.
	version := fmt.Sprintf("version %d", v.Config.Version)
	what := strings.Replace(v.Detail, " of "+v.Config.String(), "", 1)
	if what == version && v.Kind != kindFetched {
		return version, v.Cause.Text
	}
	if v.Kind != kindFetched {
		return version, joined(strings.Replace(what, ": "+version, "", 1), v.Cause.Text)
	}
	if v.Cause.Detail != "" && v.Cause.Detail != "unknown" { // the default of the Java SDK
		what += ", by " + v.Cause.Detail
	}
	if v.Cause.Actor != "" {
		what += ", as user " + v.Cause.Actor
	}
	if v.Cause.AccessKey != "" {
		what += " with key " + v.Cause.AccessKey
	}
	return v.Cause.From, what
}

// noteLink says how fetches relate to instances, if entries have both.
func noteLink(w io.Writer, entries []entry) {
	fetches := slices.ContainsFunc(entries, func(e entry) bool { return e.fetch != nil || e.event != nil && e.event.Kind == kindFetched })
	if fetches && slices.ContainsFunc(entries, func(e entry) bool { return isFailure(e.event) }) {
		fmt.Fprintln(w, "\nConfiguration fetches are matched to instances by IP address only. Another application on the same host may have made the fetch.")
	}
}
