package registry

import (
	"slices"
	"strings"
)

// Policy is how an API applies the protect threshold. Nacos 1.x and 2.x differ, and
// clients rely on the rule of their version; see docs/internals/differences.md.
type Policy uint8

const (
	// PolicyV1 counts all instances of the requested clusters, also disabled ones, before
	// healthyOnly is applied. With the threshold 0 it is reached when no instance is
	// healthy.
	PolicyV1 Policy = iota
	// PolicyV2 counts enabled instances after healthyOnly was applied, and only if
	// somebody has set the settings of the service.
	PolicyV2
)

// Query is a look-up in a view.
type Query struct {
	// Clusters are the requested clusters; none means all. Unknown ones are ignored. As
	// in 1.x, a cluster that is named twice is listed twice, but never more often, so
	// that a short request cannot get an endless answer.
	Clusters    []string
	HealthyOnly bool
	// WithDisabled keeps disabled instances, as 0.9 does. Drained ones are never kept.
	WithDisabled bool
	// PerAddress selects instances instead of their entries.
	PerAddress bool
	Policy     Policy
	// ConsumerIP is the address of the caller, for label selectors. Empty disables them.
	ConsumerIP string
	// Labels returns the labels of an address; nil when there are none. The metadata of
	// an instance takes precedence.
	Labels func(ip string) map[string]string
}

// Selection is the result of a look-up.
type Selection struct {
	// Instances are the selected entries. The slice may share memory with the view.
	Instances []*Instance
	// Protected is true if the protect threshold is reached, so that all instances are shown as healthy. See
	// [Selection.Healthy].
	Protected bool
	// Candidates is the number of instances in the requested clusters. 1.x needs it to tell
	// an empty service from one whose instances were filtered out.
	Candidates int
}

// Healthy returns the health that the caller sees of a selected instance.
func (s *Selection) Healthy(i *Instance) bool { return i.Healthy || s.Protected }

// Verdict says why a look-up contains an instance, or does not.
type Verdict string

// The verdicts of [Select], in the order in which the rules are applied.
const (
	Kept            Verdict = "kept"
	KeptByThreshold Verdict = "kept as healthy: the protect threshold is reached"
	OtherCluster    Verdict = "dropped: not in the asked clusters"
	OutOfTraffic    Verdict = "dropped: drained"
	LabelMismatch   Verdict = "dropped: the label selector does not match"
	NotHealthy      Verdict = "dropped: unhealthy, and only healthy ones were asked for"
	NotEnabled      Verdict = "dropped: disabled"
)

// Select answers a look-up. All protocols use it.
func Select(v *View, q Query) Selection { return choose(v, q, nil) }

// Explain answers a look-up as [Select] does and calls visit with the verdict on each
// instance of the view.
func Explain(v *View, q Query, visit func(*Instance, Verdict)) Selection {
	verdicts := make(map[*Instance]Verdict, len(v.Instances))
	sel := choose(v, q, verdicts)
	for _, i := range v.Instances {
		verdict, recorded := verdicts[i]
		if !recorded {
			verdict = OtherCluster
		}
		visit(i, verdict)
	}
	return sel
}

// choose answers a look-up and records the verdicts, unless verdicts is nil.
func choose(v *View, q Query, verdicts map[*Instance]Verdict) Selection {
	note := func(i *Instance, verdict Verdict) {
		if verdicts != nil {
			verdicts[i] = verdict
		}
	}
	list := inClusters(v, q.Clusters)
	sel := Selection{Candidates: len(list)}
	list = undrained(list, note)
	list = matching(v, list, q, note)
	sel.Protected = protected(v, list, q)
	all := allServed(list, q)
	if all {
		sel.Instances = list
	} else {
		sel.Instances = make([]*Instance, 0, len(list))
	}
	for _, i := range list {
		switch {
		case q.HealthyOnly && !i.Healthy && (!sel.Protected || q.Policy == PolicyV2):
			note(i, NotHealthy)
			continue
		case !i.Enabled && !q.WithDisabled:
			note(i, NotEnabled)
			continue
		case !i.Healthy && sel.Protected:
			note(i, KeptByThreshold)
		default:
			note(i, Kept)
		}
		if !all {
			sel.Instances = append(sel.Instances, i)
		}
	}
	if !q.PerAddress {
		sel.Instances = servedEntries(sel.Instances, q)
	}
	return sel
}

// servedEntries returns the entries of selected instances, without the disabled ones. The other rules apply to whole instances.
func servedEntries(list []*Instance, q Query) []*Instance {
	entries := EntriesOf(list)
	if len(entries) == len(list) || q.WithDisabled {
		return entries
	}
	return slices.DeleteFunc(entries, func(entry *Instance) bool { return !entry.Enabled })
}

// undrained returns list without the drained instances. They are removed before the other rules apply, so they
// count neither for the label selector nor for the protect threshold.
func undrained(list []*Instance, note func(*Instance, Verdict)) []*Instance {
	if !slices.ContainsFunc(list, func(i *Instance) bool { return i.Drained }) {
		return list
	}
	out := make([]*Instance, 0, len(list))
	for _, i := range list {
		if i.Drained {
			note(i, OutOfTraffic)
		} else {
			out = append(out, i)
		}
	}
	return out
}

// allServed reports whether no instance of list will be filtered out, so that list need
// not be copied.
func allServed(list []*Instance, q Query) bool {
	for _, i := range list {
		if (!i.Enabled && !q.WithDisabled) || (q.HealthyOnly && !i.Healthy) {
			return false
		}
	}
	return true
}

// inClusters returns the instances of the named clusters.
func inClusters(v *View, clusters []string) []*Instance {
	if len(clusters) == 0 {
		return v.Instances
	}
	list := make([]*Instance, 0, len(v.Instances))
	listed := make([]uint8, len(v.Clusters))
	for _, name := range clusters {
		c, ok := v.clusterIndex(name)
		if !ok || listed[c] == 2 {
			continue
		}
		listed[c]++
		for _, i := range v.Instances {
			if i.Cluster == name {
				list = append(list, i)
			}
		}
	}
	return list
}

// matching applies the label selector of the service. When no instance matches, it
// returns all, as Nacos does: a wrong label must not empty a service.
func matching(v *View, list []*Instance, q Query, note func(*Instance, Verdict)) []*Instance {
	labels := v.Info.Selector.Labels
	if v.Info.Selector.Type != SelectorLabel || len(labels) == 0 || q.ConsumerIP == "" || q.Labels == nil {
		return list
	}
	consumer := q.Labels(q.ConsumerIP)
	var out []*Instance
	for _, i := range list {
		if i.AnyEntry(func(entry *Instance) bool { return labelsMatch(labels, consumer, entry, q.Labels) }) {
			out = append(out, i)
		}
	}
	if len(out) == 0 {
		return list
	}
	kept := 0
	for _, i := range list {
		if kept < len(out) && out[kept] == i {
			kept++
			continue
		}
		note(i, LabelMismatch)
	}
	return out
}

// labelsMatch reports whether the instance has the consumer's value of every label.
// Labels that the consumer does not have are ignored.
func labelsMatch(labels []string, consumer map[string]string, i *Instance, of func(string) map[string]string) bool {
	for _, label := range labels {
		want := consumer[label]
		if strings.TrimSpace(want) == "" {
			continue
		}
		have, ok := i.Metadata.Get(label)
		if !ok {
			have = of(i.IP)[label]
		}
		if have != want {
			return false
		}
	}
	return true
}

// protected reports whether the protect threshold is reached.
func protected(v *View, list []*Instance, q Query) bool {
	if q.Policy == PolicyV2 && !v.Info.Set {
		return false
	}
	healthy := 0
	total := 0
	for _, i := range list {
		if q.Policy == PolicyV2 && (!i.Enabled || (q.HealthyOnly && !i.Healthy)) {
			continue
		}
		total++
		if i.Healthy {
			healthy++
		}
	}
	return total > 0 && float32(healthy)/float32(total) <= v.Info.ProtectThreshold
}
