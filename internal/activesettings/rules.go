package activesettings

import (
	"maps"
	"slices"
)

// The settings that have rules of their own.
const (
	BackupTo   = "backup-to"
	Recipients = "backup-recipient"
	Site       = "site"
	Targets    = "notify.targets" // the names of the targets
)

// Values has the values of settings by name, as texts. An empty setting has none. Values are never
// modified once they are shared.
type Values map[string][]string

// sameItems reports whether two values are equal. The order and repetition of items do not count.
func sameItems(a, b []string) bool {
	return slices.Equal(slices.Compact(slices.Sorted(slices.Values(a))), slices.Compact(slices.Sorted(slices.Values(b))))
}

// record is what the log has. A stored record is never modified.
type record struct {
	// Revision counts the changes. It is 0 if nothing was recorded yet.
	Revision uint64 `json:"revision"`
	Values   Values `json:"values"`
	// Ended has the last values of BackupTo and Targets if they became empty without a confirmation.
	Ended Values `json:"ended,omitempty"`
	// AllowPlain is true if an operator has confirmed backups without encryption.
	AllowPlain bool `json:"allowPlain,omitempty"`
	// LastBackup changes without a new revision.
	LastBackup backupNumber `json:"lastBackup,omitzero"`
	// Line has revisions of its own.
	Line storedLine `json:"line,omitzero"`
}

// with returns the next record, in which changes replace the values of r.
func (r *record) with(changes Values) *record {
	next := &record{Revision: r.Revision + 1, Values: Values{}, Ended: Values{}, AllowPlain: r.AllowPlain}
	maps.Copy(next.Values, r.Values)
	maps.Copy(next.Values, changes)
	maps.Copy(next.Ended, r.Ended)
	for _, name := range []string{BackupTo, Targets} {
		if len(next.Values[name]) > 0 {
			delete(next.Ended, name)
		} else if len(r.Values[name]) > 0 {
			next.Ended[name] = r.Values[name]
		}
	}
	if len(next.Values[Recipients]) > 0 || !sameItems(next.Values[BackupTo], r.Values[BackupTo]) {
		next.AllowPlain = false
	}
	return next
}

// firstValues returns values for the settings that r lacks. members has the own values of each member,
// the leader's first. The most common value wins. A default counts only if no member has set a value,
// because it may be a forgotten flag.
func (r *record) firstValues(members []Values, defaults Values) Values {
	first := Values{}
	for name, unset := range defaults {
		if _, recorded := r.Values[name]; recorded {
			continue
		}
		first[name] = unset
		most := 0
		for _, member := range members {
			value, known := member[name]
			if n := countWith(members, name, value); known && !sameItems(value, unset) && n > most {
				first[name] = value
				most = n
			}
		}
	}
	return first
}

// countWith returns how many members have a value.
func countWith(members []Values, name string, value []string) (n int) {
	for _, member := range members {
		if own, known := member[name]; known && sameItems(own, value) {
			n++
		}
	}
	return n
}

// agreedValues returns the new values on which all voters agree, except those that need a confirmation.
// voters has the own values of each voter.
func (r *record) agreedValues(voters []Values, defaults Values) Values {
	agreed := Values{}
	for name, value := range voters[0] {
		if countWith(voters, name, value) == len(voters) && !sameItems(value, r.Values[name]) {
			agreed[name] = value
		}
	}
	if len(agreed[Recipients]) == 0 {
		delete(agreed, Recipients)
	}
	if r.forgetsSite(voters, defaults) {
		delete(agreed, Site)
	}
	// A new location waits while only some voters have recipients. It would get unencrypted backups.
	staysPlain := len(r.Values[Recipients])+len(agreed[Recipients]) == 0
	if staysPlain && len(agreed[BackupTo]) > 0 && countWith(voters, Recipients, nil) < len(voters) {
		delete(agreed, BackupTo)
	}
	return agreed
}

// forgetsSite reports whether the site has a name of its own, but all voters have the default name.
// That change needs a confirmation, because backups under the default name would not be restored for
// this site.
func (r *record) forgetsSite(voters []Values, defaults Values) bool {
	named := len(r.Values[Site]) > 0 && !sameItems(r.Values[Site], defaults[Site])
	return named && countWith(voters, Site, defaults[Site]) == len(voters)
}

// differing returns the sorted names of the settings whose own values are not in force.
func (r *record) differing(own Values) (names []string) {
	noBackups := len(own[BackupTo])+len(r.Values[BackupTo]) == 0 // the recipients then stay in force for a later location
	for _, name := range slices.Sorted(maps.Keys(own)) {
		value, recorded := r.Values[name]
		if recorded && !sameItems(value, own[name]) && !(name == Recipients && noBackups) {
			names = append(names, name)
		}
	}
	return names
}

// lacking returns the items of want that are not in have.
func lacking(want, have []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(item string) bool { return slices.Contains(have, item) })
}
