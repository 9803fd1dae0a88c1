package services

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// instanceKey identifies an instance of a service.
type instanceKey struct {
	address string // host:port
	cluster string
}

// instanceChange is the JSON output for each change of a service.
type instanceChange struct {
	Time      int64          `json:"time"` // milliseconds since the epoch
	Instances int            `json:"instances"`
	Protected bool           `json:"protected"`
	Added     []instanceView `json:"added"`
	Changed   []instanceView `json:"changed"`
	Removed   []instanceView `json:"removed"`
}

// instances prints the instances of a service and their changes until ctx ends.
func (v *viewer) instances(ctx context.Context, s serviceName, filters []rollcall.FilterOption) error {
	var options []rollcall.WatchOption
	for _, f := range filters {
		options = append(options, f)
	}
	bounded, cancel := v.client.RequestContext(ctx)
	w, err := v.sdk.Watch(bounded, s.sdk(v.client.Namespace), options...)
	cancel()
	if err != nil {
		return err
	}
	defer w.Close()
	protected := false
	for u, err := range w.All(ctx) {
		if err != nil {
			return err
		}
		quiet := len(u.Added)+len(u.Changed)+len(u.Removed) == 0 && u.Snapshot.Protected() == protected
		if v.begun && quiet {
			continue
		}
		protected = u.Snapshot.Protected()
		if !v.begun && u.Snapshot.Len() == 0 && !v.client.JSON {
			if hint := namesakeHint(ctx, v.client, s); hint != "" {
				fmt.Fprintf(v.client.Notes, "%s was not found%s\n", s, hint)
			}
		}
		if err := v.update(&u, s); err != nil {
			return err
		}
	}
	return nil
}

// update prints one change of a service.
func (v *viewer) update(u *rollcall.Update, s serviceName) error {
	at := time.Now().UnixMilli()
	if v.client.JSON {
		v.begun = true
		return v.line(instanceChange{
			at, u.Snapshot.Len(), u.Snapshot.Protected(), viewsOf(u.Added), viewsOf(u.Changed), viewsOf(u.Removed),
		})
	}
	shown := watchedWide
	if width := v.client.Width; width > 0 && width < table.WideStream {
		shown = watchedNarrow(v.client.Zone)
	}
	return v.rows(shown.heading, func(w io.Writer) {
		write := func(mark string, list []*rollcall.Instance) {
			for _, in := range list {
				key := instanceKey{in.Addr(), in.Cluster}
				cells := seenInstance(in, u.Snapshot.Protected() && mark != removed)
				cells[remarkCell] = joined(describeChange(v.known[key], in), cells[remarkCell])
				table.Row(w, shown.cells(at, mark, cells)...)
				v.known[key] = in
				if mark == removed {
					delete(v.known, key)
				}
			}
		}
		write(added, u.Added)
		write(changed, u.Changed)
		write(removed, u.Removed)
		if u.Snapshot.Len() == 0 {
			fmt.Fprintf(w, "%s has no instances\n", s)
		}
	})
}

// watchedTable defines the columns for instances.
type watchedTable struct {
	heading []string
	cells   func(at int64, mark string, seen []string) []string
}

// watchedWide has all columns.
var watchedWide = watchedTable{
	[]string{"TIME", "", "INSTANCE", "CLUSTER", "HEALTH", "WEIGHT", "KIND", "REMARKS", "METADATA"},
	func(at int64, mark string, seen []string) []string {
		return append([]string{table.Stamp(at), mark}, seen...)
	},
}

// watchedNarrow fits 80 columns: it omits the date, and shows the kind and the cluster as remarks if
// they are not the default. zone is nil for UTC.
func watchedNarrow(zone *time.Location) watchedTable {
	clock := "LOCAL"
	if zone == nil {
		clock = "UTC"
		zone = time.UTC
	}
	return watchedTable{
		[]string{clock, "", "INSTANCE", "HEALTH", "WEIGHT", "REMARKS", "METADATA"},
		func(at int64, mark string, seen []string) []string {
			remarks := seen[remarkCell]
			if seen[kindCell] != kind(true) {
				remarks = joined(seen[kindCell], remarks)
			}
			if seen[clusterCell] != rollcall.DefaultCluster {
				remarks = joined("cluster "+seen[clusterCell], remarks)
			}
			return []string{table.Clock(at, zone), mark, seen[0], seen[healthCell], seen[weightCell], remarks, seen[metadataCell]}
		},
	}
}

func joined(texts ...string) string { return strings.Join(nonEmpty(texts...), "; ") }

func viewsOf(list []*rollcall.Instance) []instanceView {
	views := []instanceView{}
	for _, in := range list {
		views = append(views, viewOf(in))
	}
	return views
}

// describeChange lists the previous values of the fields that differ. It returns "" for a new
// instance.
func describeChange(was, is *rollcall.Instance) string {
	if was == nil || was == is {
		return ""
	}
	var parts []string
	if was.Healthy != is.Healthy {
		parts = append(parts, "was "+health(was.Healthy))
	}
	if was.Enabled != is.Enabled {
		parts = append(parts, map[bool]string{true: "was enabled", false: "was disabled"}[was.Enabled])
	}
	if was.Weight != is.Weight {
		parts = append(parts, "weight was "+weight(was.Weight))
	}
	if was.Ephemeral != is.Ephemeral {
		parts = append(parts, "was "+kind(was.Ephemeral))
	}
	keys := maps.Clone(was.Metadata)
	if keys == nil {
		keys = map[string]string{}
	}
	maps.Copy(keys, is.Metadata)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		old, had := was.Metadata[key]
		if value, has := is.Metadata[key]; had && (!has || value != old) {
			parts = append(parts, key+" was "+old)
		} else if !had {
			parts = append(parts, key+" is new")
		}
	}
	// The ID has no column, so a row would not show why it was printed.
	if len(parts) == 0 && was.ID != is.ID {
		return "only the instance ID changed"
	}
	return strings.Join(parts, ", ")
}

func nonEmpty(texts ...string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}
