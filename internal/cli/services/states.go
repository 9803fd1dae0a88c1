package services

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// linkStates sets the state of the instance before each event, where an earlier entry has it.
// entries are in order of time, and have all changes of their instances.
func linkStates(entries []entry) {
	type key struct {
		service opsv1.Service
		instanceKey
	}
	last := map[key]*opsv1.ChangedInstance{}
	for i := range entries {
		e := entries[i].event
		if e != nil && e.Lost > 0 {
			clear(last)
		}
		if e == nil || e.Instance == nil {
			continue
		}
		k := key{e.Service, instanceKey{table.HostPort(e.Instance.IP, e.Instance.Port), e.Instance.Cluster}}
		entries[i].before = last[k]
		if e.Instance.Weight != nil {
			last[k] = e.Instance
		} else if e.Kind == "removed" {
			delete(last, k)
		}
	}
}

// stateColumns limits the width of the metadata in the description of a change.
const stateColumns = 60

// describeState says how an instance differs from its state before, or if that is nil or the
// same, what its state is. It returns "" if the history does not have the state.
func describeState(before, after *opsv1.ChangedInstance) string {
	if after == nil || after.Weight == nil || after.Enabled == nil {
		return ""
	}
	enabled := map[bool]string{true: "enabled", false: "disabled"}[*after.Enabled]
	var changes []string
	if before != nil && before.Enabled != nil {
		if *before.Weight != *after.Weight {
			changes = append(changes, "weight "+weight(*before.Weight)+" to "+weight(*after.Weight))
		}
		if *before.Enabled != *after.Enabled {
			changes = append(changes, enabled)
		}
		changes = append(changes, nonEmpty(table.Cut(metadataChanges(before.Metadata, after.Metadata), stateColumns))...)
	}
	if len(changes) == 0 {
		changes = nonEmpty("now weight "+weight(*after.Weight), enabled, table.Cut(table.Pairs(after.Metadata), stateColumns))
	}
	return strings.Join(changes, ", ")
}

// metadataChanges returns the difference in the syntax of `rollcall label`.
func metadataChanges(before, after map[string]string) string {
	var words []string
	for key, value := range after {
		if was, ok := before[key]; !ok || was != value {
			words = append(words, key+"="+value)
		}
	}
	for key := range before {
		if _, ok := after[key]; !ok {
			words = append(words, key+"-")
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}
