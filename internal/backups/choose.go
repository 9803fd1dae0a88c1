package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/backups/location"
)

// ErrSeveralClusters is wrapped by the error for a location with backups of several clusters, if none
// is named. Callers add the name of their flag.
var ErrSeveralClusters = errors.New("has backups of several clusters")

// timeFormat is how messages show the time of a backup. The flags for times accept it.
const timeFormat = "2006-01-02T15:04:05.000Z"

// choose returns the backup to restore: the newest of a cluster and its successors that was not made
// after until. cluster may be empty if all backups belong to one such line, and until may be zero.
func choose(ctx context.Context, store location.Reader, cluster string, until time.Time) (entry, error) {
	l, err := readListing(ctx, store)
	if err != nil {
		return entry{}, err
	}
	if len(l.clusters) == 0 && len(l.incomplete) > 0 {
		return entry{}, fmt.Errorf("%s has no backup with a manifest. To restore a file without a manifest, such as %s, specify the path of that file", store, l.incomplete[0])
	}
	if len(l.clusters) == 0 {
		return entry{}, fmt.Errorf("%s has no scheduled backups. To restore a file written by `rollcall backup`, specify the path of that file", store)
	}
	lines, err := readLineage(ctx, store, l)
	if err != nil {
		return entry{}, err
	}
	successors := lines.successors
	if cluster != "" && len(l.clusters[cluster]) == 0 {
		return entry{}, fmt.Errorf("%s has no backup of the cluster %.64q, only of %s", store, cluster, l.summary(l.clustersByAge()))
	}
	candidates := []string{cluster}
	if cluster == "" {
		l, successors = lines.withoutSetAside(l)
		candidates = firstClusters(l, successors)
	}
	var line []entry
	for len(candidates) == 1 && len(line) <= l.count() { // forged manifests could form a circle
		line = append(line, l.clusters[candidates[0]]...)
		candidates = successors[candidates[0]]
	}
	if len(line) == 0 || len(candidates) > 1 && !l.allAfter(candidates, until) {
		return entry{}, fmt.Errorf("%s %w: %s", store, ErrSeveralClusters, l.summary(l.clustersByAge()))
	}
	for _, e := range slices.Backward(line) {
		if until.IsZero() || !e.time.After(until) {
			return e, checkContinues(ctx, store, l, cluster, e.cluster)
		}
	}
	err = fmt.Errorf("%s has no backup from %s or before; the oldest is from %s", store, until.UTC().Format(timeFormat), line[0].time.Format(timeFormat))
	if cluster == "" && len(lines.setAside) > 0 {
		err = fmt.Errorf("%w. Older backups have a different cluster ID, because `rollcall settings apply` changed the ID. "+
			"To restore an older backup, specify its cluster: %s", err, strings.Join(slices.Sorted(maps.Keys(lines.setAside)), ", "))
	}
	return entry{}, err
}

// checkContinues returns an error if chosen is a successor of the named cluster that lacks some of its
// changes, because a restore on the way has not taken the newest backup. named may be empty.
func checkContinues(ctx context.Context, store location.Reader, l listing, named, chosen string) error {
	for range l.clusters { // forged manifests could form a circle
		newest, found := l.newest(chosen)
		if named == "" || chosen == named || !found {
			break
		}
		m, err := readManifest(ctx, store, newest)
		if err != nil {
			return err
		}
		origin := m.RestoredFrom
		if last, _ := l.newest(origin.Cluster); !origin.Made.IsZero() && origin.Made.Before(last.time) {
			return fmt.Errorf("%s: choose between two clusters. Cluster %s was restored from an older backup of cluster %s, made at %s. To restore the newest backup of %[3]s, specify its ID and the time %[5]s. "+
				"To restore cluster %[2]s instead, specify its ID",
				store, chosen, origin.Cluster, origin.Made.UTC().Format(timeFormat), last.time.Format(timeFormat))
		}
		chosen = origin.Cluster
	}
	return nil
}

// firstClusters returns the clusters that are no successor of another one.
func firstClusters(l listing, successors map[string][]string) []string {
	first := l.clustersByAge()
	for _, later := range successors {
		first = slices.DeleteFunc(first, func(cluster string) bool { return slices.Contains(later, cluster) })
	}
	return first
}

func (l listing) count() (backups int) {
	for _, entries := range l.clusters {
		backups += len(entries)
	}
	return backups
}

// allAfter reports whether until is set, and the clusters have only later backups.
func (l listing) allAfter(clusters []string, until time.Time) bool {
	hasEarlier := func(cluster string) bool { return !l.clusters[cluster][0].time.After(until) }
	return !until.IsZero() && !slices.ContainsFunc(clusters, hasEarlier)
}

// summary describes clusters, so that an operator can tell them apart.
func (l listing) summary(clusters []string) string {
	var parts []string
	for _, cluster := range clusters {
		newest, _ := l.newest(cluster)
		parts = append(parts, fmt.Sprintf("%s (newest from %s, %d bytes)", cluster, newest.time.Format(timeFormat), newest.size))
	}
	return strings.Join(parts, ", ")
}
