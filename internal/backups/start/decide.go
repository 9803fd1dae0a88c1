package start

import (
	"slices"
	"time"
)

// Action is what a starting server does.
type Action string

// The actions.
const (
	Serve   Action = "serve"   // its own data
	Join    Action = "join"    // a cluster, which has the data
	Found   Action = "found"   // a new cluster or standalone server, without data
	Restore Action = "restore" // a backup
	Hold    Action = "hold"    // data that is older than its backups
	Wait    Action = "wait"    // for an operator or the location, without serving clients
)

// Reason says why a server waits. The values appear in metrics.
type Reason string

// The reasons.
const (
	Unreadable   Reason = "unreadable"
	BackupsExist Reason = "backups-exist"
	OtherSite    Reason = "other-site"
	SeveralLines Reason = "several-clusters"
	NeedsCluster Reason = "needs-cluster"
	Damaged      Reason = "damaged"
	WrongKey     Reason = "wrong-key"
	OtherMember  Reason = "other-member"
)

// Reasons returns all reasons.
func Reasons() []Reason {
	return []Reason{Unreadable, BackupsExist, OtherSite, SeveralLines, NeedsCluster, Damaged, WrongKey, OtherMember}
}

// Step is the result of [Decide].
type Step struct {
	Action Action `json:"action"`
	// Reason is set for [Wait].
	Reason Reason `json:"reason,omitempty"`
	// Backups has the backups that the step is about: the one to restore, the one that is newer than the
	// data, or those that keep the server from starting empty. It is empty if the settings name the backup.
	Backups []Backup `json:"backups,omitempty"`
	// Detail is the error or objection behind the reason, if there is one.
	Detail string `json:"detail,omitempty"`
	// Ambiguous is true if a restore from the location has to name a line.
	Ambiguous bool `json:"ambiguous,omitempty"`
	// HasData is true if a member joins with data of its own.
	HasData bool `json:"hasData,omitempty"`
	// Clustered is true if a member of a cluster holds.
	Clustered bool `json:"clustered,omitempty"`
}

// Decide returns what a starting server does.
func Decide(disk Disk, backups Survey, peers Peers, settings Settings) Step {
	if disk.HasData {
		return withData(disk, backups, peers, settings)
	}
	if peers.Running || settings.onlyJoins() {
		return Step{Action: Join, Backups: counting(backups, settings)}
	}
	step := withoutData(backups, settings)
	if step.Action != Wait && peers.Objection != "" {
		return Step{Action: Wait, Reason: OtherMember, Detail: peers.Objection}
	}
	return step
}

func withData(disk Disk, backups Survey, peers Peers, settings Settings) Step {
	later := laterBackups(disk, backups)
	switch {
	case len(later) > 0 && !peers.Running:
		return Step{Action: Hold, Backups: []Backup{newest(later)}, Clustered: settings.Clustered}
	case settings.Clustered:
		return Step{Action: Join, HasData: true}
	}
	return Step{Action: Serve, Detail: backups.Unreadable}
}

// laterBackups returns the backups that other copies of the data have written since. They are in the line of the
// disk, or in a line that descends from it. Each number is noted with the data before its backup is written.
func laterBackups(disk Disk, backups Survey) []Backup {
	if !disk.IsNoted {
		return nil
	}
	own := Backup{Line: disk.Line}
	var others, later []Backup
	for _, b := range backups.Newest {
		if b.Line == disk.Line {
			own = b
		} else {
			others = append(others, b)
		}
	}
	if own.Number > disk.Noted && !own.Unnoted {
		later = append(later, own)
	}
	family := []Backup{own}
	for i := 0; i < len(family); i++ { // each line is added once, even if forged manifests form a circle
		parent := family[i]
		family = append(family, filter(others, parent.leadsTo)...)
		others = slices.DeleteFunc(others, parent.leadsTo)
	}
	return append(later, family[1:]...)
}

// leadsTo reports whether a confirmation or a restore has begun the line of next from that of b. Another site that
// was started from a backup of b has data of its own.
func (b Backup) leadsTo(next Backup) bool {
	isSameSite := b.Site == "" || next.Site == "" || b.Site == next.Site
	return slices.Contains(next.Outdates, b.Line) || next.Continues != "" && next.Continues == b.Line && isSameSite
}

// newest returns the latest backup of a list that is not empty.
func newest(list []Backup) Backup {
	return slices.MaxFunc(list, func(a, b Backup) int { return a.Time.Compare(b.Time) })
}

func withoutData(backups Survey, settings Settings) Step {
	if settings.Restore {
		return Step{Action: Restore}
	}
	if backups.Unreadable != "" {
		return Step{Action: Wait, Reason: Unreadable, Detail: backups.Unreadable}
	}
	all := counting(backups, settings)
	own := filter(all, func(b Backup) bool { return !b.isOfOtherSite(settings) })
	wait := func(reason Reason, about []Backup) Step {
		ends := filter(backups.Newest, func(b Backup) bool { return !b.Superseded })
		return Step{Action: Wait, Reason: reason, Backups: about, Ambiguous: len(ends) > 1}
	}
	switch {
	case len(all) == 0:
		return withoutChanges(backups, settings)
	case len(own) == 0:
		return wait(OtherSite, all)
	case !settings.RestoreIfEmpty:
		return wait(BackupsExist, all)
	case len(own) > 1:
		return wait(SeveralLines, all)
	}
	if reason := own[0].obstacle(settings); reason != "" {
		step := wait(reason, all)
		step.Detail = own[0].KeyFault
		return step
	}
	return Step{Action: Restore, Backups: own}
}

// Repeats reports whether this site has restored the backup that was made at a time before, and has backed up changes
// since. It returns the newest such backup. A setting that was forgotten would lose these changes.
func Repeats(made time.Time, backups Survey, settings Settings) (Backup, bool) {
	later := filter(backups.Newest, func(b Backup) bool {
		return b.Origin.Equal(made) && !b.AsRestored && !b.isOfOtherSite(settings) && !slices.Contains(settings.StartEmpty, b.Line)
	})
	if len(later) == 0 {
		return Backup{}, false
	}
	return newest(later), true
}

// withoutChanges decides for a location in which no backup has changes. Such a backup still has the first
// administrator and the signing key.
func withoutChanges(backups Survey, settings Settings) Step {
	usable := filter(candidates(backups, settings), func(b Backup) bool { return b.obstacle(settings) == "" })
	if !settings.RestoreIfEmpty || len(usable) == 0 {
		return Step{Action: Found}
	}
	return Step{Action: Restore, Backups: []Backup{newest(usable)}}
}

// candidates returns the backups that may belong to a server without data.
func candidates(backups Survey, settings Settings) []Backup {
	return filter(backups.Newest, func(b Backup) bool {
		isIgnored := slices.Contains(settings.StartEmpty, b.Line) || settings.Follows && b.isOfOtherSite(settings)
		return !b.Superseded && !isIgnored
	})
}

// counting returns the backups that keep a server from starting empty.
func counting(backups Survey, settings Settings) []Backup {
	return filter(candidates(backups, settings), func(b Backup) bool { return !b.Untouched })
}

// isOfOtherSite is false for a backup without a site, which may belong to any.
func (b Backup) isOfOtherSite(settings Settings) bool { return b.Site != "" && b.Site != settings.Site }

// obstacle returns why a server does not restore a backup by itself, or "".
func (b Backup) obstacle(settings Settings) Reason {
	switch {
	case b.Damaged:
		return Damaged
	case b.Site != settings.Site:
		return OtherSite
	case b.Clustered && !settings.Clustered: // that cluster may still run
		return NeedsCluster
	case b.KeyFault != "":
		return WrongKey
	}
	return ""
}

func filter(list []Backup, keep func(Backup) bool) (kept []Backup) {
	for _, b := range list {
		if keep(b) {
			kept = append(kept, b)
		}
	}
	return kept
}
