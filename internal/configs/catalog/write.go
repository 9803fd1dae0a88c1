package catalog

import (
	"cmp"
	"net/netip"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Write is the command that changes configurations. Its changes take effect in order, all
// together or not at all.
type Write struct {
	// At is the wall clock of the member that accepted the write, in milliseconds.
	At      int64    `json:"at"`
	Author  Author   `json:"author,omitzero"`
	Message string   `json:"message,omitempty"`
	Limits  Limits   `json:"limits,omitzero"`
	Changes []Change `json:"changes"`
	// MessageCode becomes the [Version.MessageCode] of the new versions.
	MessageCode phrase.Code `json:"messageCode,omitempty"`

	// Seen is the newest version ID that the checks of the write have seen, or 0. A later [Seal] of a key refuses a publish of it.
	Seen int64 `json:"seen,omitempty"`
	// Adopt makes Author.Source the owner of the published keys that have no owner. Keys of
	// another source change hands without it; see [Config.Source].
	Adopt bool `json:"adopt,omitempty"`
	// Legacy selects the rules of the command "config/write", which old logs contain.
	// Under them, keys never change their owner, a promotion overwrites any version,
	// a publish never keeps a data key, and [Original] replaces the time and address of a version.
	Legacy bool `json:"-"`
	// SetBack says that the clocks were set back since a key got its last version. Its new version then has
	// the time At all the same. Otherwise it is dated no earlier than the last one.
	SetBack bool `json:"setBack,omitempty"`
	// Format8 says that the write has its facts in messages and attributes; see [Write.ToFormat8]. Legacy implies it.
	// Any other write converts the catalog first.
	Format8 bool `json:"-"`
}

// Limits are the settings of the member that accepted a write. 0 means no limit.
type Limits struct {
	// Configs and Bytes limit the fields of [Usage] with these names.
	Configs int   `json:"configs,omitempty"`
	Bytes   int64 `json:"bytes,omitempty"`
	// Versions is the number of old versions that a changed key keeps.
	Versions int `json:"versions,omitempty"`
}

// Action is the kind of a [Change].
type Action string

// The actions.
const (
	// Publish sets Content, DataKey and the attributes in Patch. With Gray, it starts or updates
	// that gray release. Without a DataKey, unchanged content keeps its key.
	Publish Action = ""
	// Delete deletes the configuration and ends its gray releases. With GrayName, it ends only
	// that release. Deleting what does not exist succeeds.
	Delete Action = "delete"
	// Rollback publishes the content and type of the earlier version ToVersion. If that is 0, it
	// takes the newest normal version whose content or data key differs from the current one.
	Rollback Action = "rollback"
	// Promote publishes the content of the gray release GrayName, with the attributes that the
	// release has changed, and ends it. The name may be empty if there is only one. It is refused
	// with ConfigConflict if it would undo another change; see [Config.Overtaking] and Overwrite.
	Promote Action = "promote"
)

// Change is one step of a [Write].
type Change struct {
	Action Action `json:"action,omitempty"`
	Key    Key    `json:"key"`

	Content     string      `json:"-"` // follows the JSON of the command; see [Encode]
	DataKey     string      `json:"dataKey,omitempty"`
	Patch       Patch       `json:"patch,omitzero"`
	Warning     string      `json:"warning,omitempty"`
	WarningCode phrase.Code `json:"warningCode,omitempty"`

	Gray      *Rule  `json:"gray,omitempty"`
	GrayName  string `json:"grayName,omitempty"`
	ToVersion int64  `json:"toVersion,omitempty"`
	// Overwrite is the number of a normal version that a promotion may replace, although it is
	// newer than the gray release.
	Overwrite int64 `json:"overwrite,omitempty"`

	// IfMD5 and IfVersion are conditions on the current version: that of the gray release if
	// the change concerns one, and otherwise the normal one. If one fails, the write is refused
	// with ConfigConflict. As in Nacos, IfMD5 always holds if there is no such version. IfVersion
	// holds then only if it is 0.
	IfMD5     string `json:"ifMd5,omitempty"`
	IfVersion *int64 `json:"ifVersion,omitempty"`
	// IfNewest is a condition on all releases of the key: [Config.NewestStamp] before the write.
	IfNewest *VersionStamp `json:"ifNewest,omitempty"`
	// Provenance, if it is not nil, makes the resulting version a [Base]. Only a publish or a deletion of the normal version has one.
	Provenance *Provenance `json:"provenance,omitempty"`
	// KeepExisting skips the change if there is such a version.
	KeepExisting bool `json:"keepExisting,omitempty"`

	// Original has the time and author of an imported version.
	Original *Original `json:"original,omitempty"`
	// Past are imported publishes and deletions of the key, oldest first. They are applied before
	// the change, and only if the key has no versions, so an import can be repeated. Their keys
	// and conditions are ignored.
	Past []Change `json:"past,omitempty"`
}

// Original describes a version on the server that it is imported from. The client states
// these values, so the version also keeps the user, address and time that this server saw.
type Original struct {
	At          int64       `json:"at,omitempty"`
	By          string      `json:"by,omitempty"`
	From        netip.Addr  `json:"from,omitzero"`
	Message     string      `json:"message,omitempty"`
	MessageCode phrase.Code `json:"messageCode,omitempty"`
}

// Patch has the [Attributes] that a publish sets. Those that are nil keep their values.
type Patch struct {
	Type        *string `json:"type,omitempty"`
	App         *string `json:"app,omitempty"`
	Description *string `json:"description,omitempty"`
	Tags        *string `json:"tags,omitempty"`
	Use         *string `json:"use,omitempty"`
	Effect      *string `json:"effect,omitempty"`
	Schema      *string `json:"schema,omitempty"`
	ReleasedOff *string `json:"releasedOff,omitempty"`
}

// onto returns the attributes of base, which may be nil, with the patch applied.
func (p Patch) onto(base *Version) Attributes {
	a := Attributes{Type: "text"}
	if base != nil {
		a = base.Attributes()
	}
	pick := func(sent *string, kept string) string { return *cmp.Or(sent, &kept) }
	return Attributes{
		Type: pick(p.Type, a.Type), App: pick(p.App, a.App), Description: pick(p.Description, a.Description),
		Tags: pick(p.Tags, a.Tags), Use: pick(p.Use, a.Use), Effect: pick(p.Effect, a.Effect), Schema: pick(p.Schema, a.Schema),
		ReleasedOff: pick(p.ReleasedOff, a.ReleasedOff),
	}
}

// Outcome is the result of one [Change].
type Outcome struct {
	Key Key
	Op  Op
	// Version is the version that the change made. If it made none, it is the current one, or nil.
	Version *Version
	// Before is the version that was current before the change, or nil.
	Before *Version
	// Adopted is set if the source of the write has become the owner of an existing key.
	// FormerSource is the owner until then, if there was one.
	Adopted      bool
	FormerSource string
}

// Event reports a new or erased version. It has no content, so it may be logged and shown.
type Event struct {
	Key    Key
	Op     Op
	Number int64
	// At is the time of the version. Written is the time of the write. They differ for imports.
	At, Written int64
	// Gray is the rule of a gray version. If it is nil, Created and Deleted mean that the key
	// has appeared in or disappeared from lists.
	Gray        *Rule
	Author      Author
	Message     string
	MessageCode phrase.Code
	Warning     string
	CopyOf      int64
	Size        int
	// Delivered is false if no client gets other content than before, as when only attributes
	// changed.
	Delivered bool
}
