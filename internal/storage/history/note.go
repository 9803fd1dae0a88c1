package history

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Kind says what a record is about.
type Kind = registry.EventKind

// The kinds of notes.
const (
	// AccountChanged: a user, role, permission, key or token changed; Detail says which.
	AccountChanged Kind = "account changed"
	// AccessRefused: a login or a request was refused; Detail says why.
	AccessRefused Kind = "access refused"
	// SettingChanged: another value of a setting came into force; Detail says which.
	SettingChanged Kind = "setting changed"
	// SilenceAdded, SilenceEnded and ProblemResolved: somebody has decided about problems; Detail says how.
	SilenceAdded    Kind = "silence added"
	SilenceEnded    Kind = "silence ended"
	ProblemResolved Kind = "problem resolved"
	// MarkChanged: somebody has set or removed the mark "must run".
	MarkChanged Kind = "mark changed"
	// BackupRestored: a backup replaced the durable data of the running server.
	BackupRestored Kind = "backup restored"
	// ConfigChanged: a configuration got a new version.
	ConfigChanged Kind = "config changed"
	// ConfigFetched: the address Cause.From read a version for the first time.
	ConfigFetched Kind = "config fetched"
	// LoggedIn: a user has begun a session, or has sent the right password with a request.
	LoggedIn Kind = "logged in"
	// ConfigRead: the content of a version was sent through an administrative route.
	ConfigRead Kind = "config read"
	// ConfigsSearched: somebody has searched or listed contents.
	ConfigsSearched Kind = "configs searched"
	// Exported: somebody has exported configurations or the whole state.
	Exported Kind = "exported"
	// BackupMade: a backup was downloaded or written.
	BackupMade Kind = "backup made"
	// ChangeRequested: an administrative route has served a request for a change.
	ChangeRequested Kind = "change requested"
	// Omitted: the audit trail lacks some requests of this time; Detail says why.
	Omitted Kind = "records omitted"
)

// AccessKinds returns the kinds that tell of requests, and not of their effects. They are for administrators,
// and a [Filter] must ask for them.
func AccessKinds() []Kind {
	return []Kind{LoggedIn, ConfigRead, ConfigsSearched, Exported, BackupMade, ChangeRequested, Omitted}
}

// IsAccess reports whether kind is one of [AccessKinds].
func IsAccess(kind Kind) bool { return slices.Contains(AccessKinds(), kind) }

// AuditKinds returns the kinds of which the audit trail has records.
func AuditKinds() []Kind {
	return append(AccessKinds(), AccountChanged, AccessRefused, SettingChanged, SilenceAdded, SilenceEnded, ProblemResolved, MarkChanged,
		BackupRestored, ConfigChanged, ConfigFetched, Lost)
}

// IsAboutConfig reports whether records of this kind have a [ConfigVersion].
func IsAboutConfig(kind Kind) bool {
	return kind == ConfigChanged || kind == ConfigFetched || kind == ConfigRead
}

// Note is an event of another domain than naming. It must not contain secrets, such as the content
// of a configuration.
type Note struct {
	Kind       Kind
	At         int64 // wall time in milliseconds
	Cause      command.Cause
	Detail     string
	DetailCode phrase.Code
	Config     ConfigVersion
	Repeat     Repeat
	// Service says whom the note concerns. If it has no namespace, only administrators see the note.
	Service registry.ServiceKey
}

// Repeat is set in a record that stands for several equal ones.
type Repeat struct {
	Count uint64
	// Of is the sequence number of the record that was repeated, which Count leaves out; 0 if it is this record.
	Of uint64
	// First and Last are the wall times of the first and the last repeat. The record itself may have been written
	// much later. Both are 0 in records of v0.7.0.
	First, Last int64
}

// noteFields are the fields of a note that an event lacks.
type noteFields struct {
	config  ConfigVersion
	repeat  Repeat
	problem string // see [Problems.Append]
}

// ConfigVersion names a version of a configuration.
type ConfigVersion struct {
	Namespace, Group, DataID string
	Version                  int64
	// Change, such as "created", is empty in fetches. It and the next fields are missing in records of earlier releases.
	Change   string
	Gray     string // the name of the gray release
	CopyOf   int64
	Unlisted int // further versions of the same write that have no records
}

// Note records a note like [Log.Emit] records an event, and returns its sequence number. Unless trail is nil,
// that trail of l keeps a copy.
func (l *Log) Note(n Note, trail *Log) uint64 {
	return l.record(&registry.Event{
		Kind: n.Kind, At: command.Instant{Wall: n.At}, Service: n.Service, Cause: n.Cause, Detail: n.Detail, DetailCode: n.DetailCode,
	}, noteFields{config: n.Config, repeat: n.Repeat}, trail)
}

// Note returns the note from which a record was made.
func (r *Record) Note() Note {
	e := &r.Event
	return Note{Kind: e.Kind, At: e.At.Wall, Service: e.Service, Cause: e.Cause, Detail: e.Detail, DetailCode: e.DetailCode, Config: r.Config, Repeat: r.Repeat}
}

// asksFor reports whether f is narrow enough for a kind that has too many records for the list of all changes.
func (f *Filter) asksFor(kind Kind) bool {
	return f.OnlyTrails || f.Actor != "" || f.DataID != "" || slices.Contains(f.Kinds, kind)
}

// OverConnection precedes the address at the end of the detail of a fetch whose client has stated another address.
const OverConnection = ", over a connection from "

// Peer returns the address that follows [OverConnection], or "".
func (r *Record) Peer() string {
	if r.Event.Kind != ConfigFetched {
		return ""
	}
	_, peer, _ := strings.Cut(r.Event.Detail, OverConnection)
	return peer
}

// AsksTrailFor reports whether f looks for records of a kind in the trails.
func (f *Filter) AsksTrailFor(kind Kind) bool {
	isSelected := len(f.Kinds) == 0 || slices.Contains(f.Kinds, kind)
	return f.Trails && f.Service == "" && f.asksFor(kind) && isSelected && (f.DataID == "" || IsAboutConfig(kind) || isBulk(kind))
}

// SelectsCaller reports whether IP selects the requests that came from that address. It does so in the trails, which
// have no instances, if f names no service, cluster or port, and asks for more than the list of all changes.
func (f *Filter) SelectsCaller() bool {
	_, err := netip.ParseAddr(f.IP)
	return err == nil && f.Service == "" && f.Cluster == "" && f.Port == 0 && slices.ContainsFunc(AuditKinds(), f.asksFor)
}

// forTrail returns the filter for a trail.
func (f Filter) forTrail() Filter {
	if f.SelectsCaller() {
		f.caller = netip.MustParseAddr(f.IP).Unmap().WithZone("")
		f.IP = ""
	}
	return f
}

func (f *Filter) matchesCaller(e *registry.Event) bool {
	return !f.caller.IsValid() || e.Kind == Lost || f.caller == e.Cause.From.Unmap().WithZone("") ||
		e.Kind == ConfigFetched && strings.HasSuffix(e.Detail, OverConnection+f.caller.String())
}

// matchesConfig is [Filter.matches] for a record about a configuration.
func (f *Filter) matchesConfig(r *Record) bool {
	e := &r.Event
	c := r.Config
	switch {
	case !f.Configs, f.ClientID != "",
		len(f.Kinds) > 0 && !slices.Contains(f.Kinds, e.Kind),
		f.Actor != "" && f.Actor != e.Cause.Actor,
		f.DataID != "" && f.DataID != c.DataID,
		len(f.DataIDs) > 0 && !slices.Contains(f.DataIDs, c.DataID),
		f.Visible != nil && !f.Visible(e.Kind, registry.ServiceKey{Namespace: c.Namespace, Group: c.Group, Name: c.DataID}):
		return false
	}
	inScope := f.Service == "" && (f.Namespace == "" || f.Namespace == c.Namespace) && (f.Group == "" || f.Group == c.Group)
	if f.IP != "" {
		ip, err := netip.ParseAddr(f.IP)
		return e.Kind == ConfigFetched && err == nil && ip.Unmap() == e.Cause.From && (inScope || f.Service != "")
	}
	return inScope && f.Cluster == "" && f.Port == 0 && (e.Kind == ConfigChanged || f.asksFor(e.Kind))
}
