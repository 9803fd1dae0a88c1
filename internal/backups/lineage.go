package backups

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/backups/start"
)

// lineage says how the lines of a location are related. Both relations end when the earlier line gets
// another backup, because its server then still runs.
type lineage struct {
	// manifests has the manifest of each line's newest backup, unless that backup is damaged.
	manifests map[string]manifest
	// successors has, for each line, the lines that were restored from it.
	successors map[string][]string
	// setAside has the lines that an operator has replaced, and those that led to them.
	setAside map[string]bool
}

// readLineage reads the newest manifest of each line.
func readLineage(ctx context.Context, store location.Reader, l listing) (lineage, error) {
	lines := lineage{manifests: map[string]manifest{}, successors: map[string][]string{}, setAside: map[string]bool{}}
	for _, line := range l.clustersByAge() {
		newest, _ := l.newest(line)
		m, err := readManifest(ctx, store, newest)
		if err != nil && !errors.Is(err, errDamaged) {
			return lineage{}, err
		}
		if err == nil {
			lines.manifests[line] = m
		}
		origin := l.continuedBy(line, m)
		if len(l.clusters[origin]) > 0 {
			lines.successors[origin] = append(lines.successors[origin], line)
		}
		for other, number := range m.Replaces {
			if last, found := l.lastNumbers[other]; found && other != line && last <= number {
				lines.setAside[other] = true
			}
		}
	}
	lines.setAsideOrigins()
	if !slices.ContainsFunc(l.clustersByAge(), func(line string) bool { return !lines.setAside[line] }) {
		clear(lines.setAside) // forged manifests must not hide all backups
	}
	return lines, nil
}

// continuedBy returns the line from which a line was restored, or "" if there is none or that line has got a
// backup since. m is the newest manifest of line.
func (l listing) continuedBy(line string, m manifest) string {
	origin := m.RestoredFrom
	last, found := l.newest(origin.Cluster)
	if origin.Cluster == line || found && !last.time.Before(origin.Time) {
		return ""
	}
	return origin.Cluster
}

// setAsideOrigins sets aside each line whose successors are all set aside.
func (lines lineage) setAsideOrigins() {
	isCurrent := func(line string) bool { return !lines.setAside[line] }
	for range lines.successors { // each round reaches one generation further
		for origin, later := range lines.successors {
			if !slices.ContainsFunc(later, isCurrent) {
				lines.setAside[origin] = true
			}
		}
	}
}

// isSuperseded reports whether a restore prefers another line.
func (lines lineage) isSuperseded(line string) bool {
	return lines.setAside[line] || len(lines.successors[line]) > 0
}

// withoutSetAside returns the listing and the successors without the lines that are set aside.
func (lines lineage) withoutSetAside(l listing) (listing, map[string][]string) {
	l.clusters = maps.Clone(l.clusters)
	maps.DeleteFunc(l.clusters, func(line string, _ []entry) bool { return lines.setAside[line] })
	successors := map[string][]string{}
	for origin, later := range lines.successors {
		if !lines.setAside[origin] {
			successors[origin] = slices.DeleteFunc(slices.Clone(later), func(line string) bool { return lines.setAside[line] })
		}
	}
	return l, successors
}

// describe returns the facts about the newest backup of a line.
func (lines lineage) describe(l listing, line string) start.Backup {
	e, found := l.newest(line)
	b := start.Backup{Line: line, Damaged: true}
	if found {
		m, isSound := lines.manifests[line]
		b = l.factsOf(e, m)
		b.Damaged = !isSound
		b.Unnoted = b.Unnoted && isSound
		b.AsRestored = m.Digest != "" && m.Digest == m.RestoredFrom.Digest && len(lines.successors[line]) == 0
	}
	b.Superseded = lines.isSuperseded(line)
	return b
}

func (l listing) factsOf(e entry, m manifest) start.Backup {
	var outdates []string
	for _, line := range m.Earlier {
		if number, isReplaced := m.Replaces[line]; isReplaced && l.lastNumbers[line] <= number {
			outdates = append(outdates, line)
		}
	}
	return start.Backup{
		Line: e.cluster, Number: e.number, Time: e.time, Host: label(m.Host), Site: label(m.Site), Configs: m.Contents.Configs,
		Encrypted: e.suffix == encryptedSuffix, Clustered: m.Clustered, Untouched: m.Untouched, Unnoted: m.Site == "" && m.Host == "",
		Outdates: outdates, Continues: l.continuedBy(e.cluster, m), Origin: m.RestoredFrom.Made,
	}
}

// maxLabel limits a name from a manifest, in characters.
const maxLabel = 200

// label makes a name from a manifest fit for messages.
func label(text string) string {
	printable := []rune(strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return -1
	}, text))
	return string(printable[:min(len(printable), maxLabel)])
}

// cloneOf returns the newest backup of a line that has parted from the given one, or nil.
func (lines lineage) cloneOf(l listing, line string) *start.Backup {
	for _, other := range l.clustersByAge() {
		if lines.manifests[other].PartedFrom == line && other != line && !lines.isSuperseded(other) {
			return new(lines.describe(l, other))
		}
	}
	return nil
}
