package history

import (
	"strconv"
	"strings"
)

// An export or a backup has too many configurations for a record of each. So a query for one configuration also finds
// the records of the requests that may have had it.

const (
	// ScheduledBackup is the operation of a backup that the server has written by itself.
	ScheduledBackup = "scheduled backup"
	// maxListed is the number of contents up to which each of an answer has a record of kind [ConfigRead].
	maxListed = 1000
)

// isBulk reports whether records of a kind can stand for contents that have no records of their own.
func isBulk(kind Kind) bool { return kind == Exported || kind == BackupMade || kind == ConfigsSearched }

// mayHaveHad reports whether a record stands for contents of a namespace that have no records of their own. The empty
// namespace stands for any.
func (r *Record) mayHaveHad(namespace string) bool {
	e := &r.Event
	switch {
	case !isBulk(e.Kind):
		return false
	case e.Kind == BackupMade:
		return true
	case strings.HasSuffix(e.Cause.Op, "/rollcall/v1/export"), strings.HasSuffix(e.Cause.Op, "/rollcall/v1/sites/changes"):
		return true
	}
	// The detail has the parameters of the request, and ends with the number of contents.
	const counted = "contents="
	at := strings.LastIndex(e.Detail, counted)
	if at < 0 {
		return false
	}
	if n, _ := strconv.Atoi(e.Detail[at+len(counted):]); n <= maxListed {
		return false
	}
	for _, name := range []string{"namespace=", "namespaceId=", "tenant="} {
		rest, isNamed := strings.CutPrefix(e.Detail, name)
		if quoted, err := strconv.QuotedPrefix(rest); isNamed && err == nil {
			return namespace == "" || quoted == strconv.Quote(namespace) || quoted == `"*"` || strings.Contains(rest, "namespace") || strings.Contains(rest, "tenant=")
		}
	}
	return true
}

// foldBackup counts r in the last of the records, and reports true, if both are scheduled backups in the answer about a configuration.
// There may be hundreds a day, which would push the people out of that answer.
func (f *Filter) foldBackup(records []Record, r *Record) bool {
	isScheduled := func(r *Record) bool { return r.Event.Kind == BackupMade && r.Event.Cause.Op == ScheduledBackup }
	if f.DataID == "" || len(f.Kinds) > 0 || f.OldestFirst || len(records) == 0 {
		return false
	}
	newer := &records[len(records)-1]
	if !isScheduled(newer) || !isScheduled(r) {
		return false
	}
	newer.Repeat.Count = max(newer.Repeat.Count, 1) + 1
	return true
}
