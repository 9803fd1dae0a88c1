package services

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// instanceEntryRows prints the entries of the instances that have several.
func instanceEntryRows(w io.Writer, candidates []opsv1.Candidate) {
	if !slices.ContainsFunc(candidates, func(c opsv1.Candidate) bool { return len(c.Entries) > 0 }) {
		return
	}
	fmt.Fprintln(w)
	table.Row(w, "ENTRY OF", "WEIGHT", "ENABLED", "OWNER", "METADATA THAT DIFFERS")
	for _, c := range candidates {
		for _, entry := range c.Entries {
			own := slices.DeleteFunc(slices.Clone(c.Owners), func(o opsv1.Owner) bool { return !slices.Contains(entry.Clients, o.Client) })
			metadata := table.Pairs(differingMetadata(entry.Metadata, c.Entries))
			table.Row(w, table.HostPort(c.IP, c.Port), weight(entry.Weight), strconv.FormatBool(entry.Enabled), owners(own), metadata)
		}
	}
}

// differingMetadata returns metadata without the pairs that all entries have. Dubbo's entries share dozens.
func differingMetadata(metadata map[string]string, entries []opsv1.InstanceEntry) map[string]string {
	differing := maps.Clone(metadata)
	maps.DeleteFunc(differing, func(key, value string) bool {
		return !slices.ContainsFunc(entries, func(other opsv1.InstanceEntry) bool {
			have, ok := other.Metadata[key]
			return !ok || have != value
		})
	})
	return differing
}
