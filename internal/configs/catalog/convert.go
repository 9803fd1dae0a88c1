package catalog

import (
	"cmp"
	"strconv"
	"strings"
	"unique"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Data format 8 and earlier ones keep some facts in messages and attributes. This file reads them, and converts a catalog
// to format 9, which has fields for them.
//
// Members are upgraded at different positions of the log, and must compute the same sizes and snapshots as those of the
// last release. So the conversion is a command. Until then, only [Version.MessageCode] is filled in, in memory.

// ConvertName is the name of [Convert] in the log. A member that knows it knows all commands of format 9.
const ConvertName = "config/convert"

// Convert is the command that converts the catalog to format 9. A [Write] or [Copy] in that format implies it, so a new
// catalog never needs it. It has no effect the second time.
type Convert struct{}

// IsConverted reports whether the catalog has format 9. Restoring an older backup undoes that.
func (c *Catalog) IsConverted() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.converted
}

// NeedsConversion reports whether a [Convert] would have an effect.
func (c *Catalog) NeedsConversion() bool { return !c.IsConverted() && !c.IsNew() }

// convert applies a [Convert]. It leaves a new catalog alone, because that writes no snapshot which could record it.
func (c *Catalog) convert() {
	if !c.NeedsConversion() {
		return
	}
	var changed []*Config
	for _, old := range c.List("", "") {
		if next := c.convertConfig(old); next != old {
			changed = append(changed, next)
		}
	}
	c.store(&plan{lastID: c.LastID(), changed: changed, converted: true})
}

// convertConfig returns old in format 9, or old itself if that makes no difference.
func (c *Catalog) convertConfig(old *Config) *Config {
	next := old.clone()
	next.Current, next.Gray, next.Versions = nil, nil, next.Versions[:0]
	differs := false
	for _, v := range old.Versions {
		r := v.record()
		r.convert(old.Key)
		if r.Message != v.Message || r.Attributes != v.Attributes() {
			v = r.version()
			differs = true
		}
		next.add(v)
	}
	if hasBases := next.setFirstBases(next.Versions); !hasBases && !differs {
		return old
	}
	return next
}

// convert gives a record of format 8 the fields of format 9.
func (r *versionRecord) convert(key Key) {
	note := OldNote(key, r.Gray, r.Op, r.Author, r.Message)
	r.Message, r.MessageCode = note.Text, note.Code
	r.Attributes = r.Converted(key)
}

// readOldMessage sets the code of v, which is not stored yet and has a message of format 8.
func (v *Version) readOldMessage(key Key, isConverted bool) {
	note := OldNote(key, v.Gray, v.Op, v.Author(), v.Message)
	v.MessageCode = note.Code
	if isConverted {
		v.Message = note.Text
	}
}

// rolloutAPI is the [Author.API] of the rollouts that a server runs.
const rolloutAPI = "rollout"

// OldNote returns the message and the code that a version of format 8 has in format 9.
func OldNote(key Key, gray *Rule, op Op, author Author, message string) phrase.Phrase {
	isPercent := gray != nil && gray.Percent > 0
	if plan, ok := oldPlan(message); ok && (gray == nil || isPercent) { // a promotion may have it too
		return plan.Note()
	}
	if reason, ok := strings.CutPrefix(message, stoppedPrefix); ok && isPercent && op == Deleted {
		return phrase.Phrase{Text: message, Code: StoppedNote(phrase.Plain(reason)).Code}
	}
	if isPercent && op != Deleted && (gray.Cutoff != 0 || author.API == rolloutAPI) {
		return Plan{Message: message}.Note()
	}
	if name, ok := strings.CutPrefix(message, grayNamePrefix); ok && gray != nil && IsGrayName(name) {
		return GrayNameNote(name)
	}
	if note, ok := oldMCPNote(message); ok && key.InMCPGroup() {
		return phrase.Phrase{Text: message, Code: note.Note().Code}
	}
	return phrase.Plain(message)
}

// oldPlan is the inverse of [Plan.oldMessage].
func oldPlan(message string) (p Plan, ok bool) {
	const start = "rollout: "
	i := strings.LastIndex(message, start)
	if i < 0 {
		return p, false
	}
	steps, hold, _ := strings.Cut(message[i+len(start):], "%, then all; ")
	hold, _, _ = strings.Cut(hold, " each")
	p, ok = parsePlan(strings.Split(steps, "%, "), hold)
	p.Message = strings.TrimSuffix(message[:i], " (")
	return p, ok && p.oldMessage() == message
}

// oldMCPNote is the inverse of [MCPNote.String].
func oldMCPNote(message string) (n MCPNote, ok bool) {
	if !strings.Contains(message, mcpNoteServer) {
		return n, false
	}
	for _, action := range [...]MCPAction{MCPMadeLatest, MCPDeleted, MCPSwitchedOff, MCPSwitchedOn} {
		if strings.HasPrefix(message, action.words()) {
			n.Action = action
		}
	}
	rest := message[len(n.Action.words()):]
	if quoted, err := strconv.QuotedPrefix(rest); err == nil {
		n.Tool, _ = strconv.Unquote(quoted)
		rest = strings.TrimPrefix(rest[len(quoted):], " in ")
	}
	if versioned, has := strings.CutPrefix(rest, "version "); has {
		n.Version, rest, _ = strings.Cut(versioned, " of ")
	}
	n.Server, ok = strings.CutPrefix(rest, mcpNoteServer)
	return n, ok
}

// oldReleasedPrefix precedes [Attributes.ReleasedOff] in the attribute Schema of format 8.
const oldReleasedPrefix = "released as off: "

// Exported returns a as format 8 has it. Exports and other servers get it so too, because Nacos has no place for ReleasedOff.
func (a Attributes) Exported() Attributes {
	if a.ReleasedOff != "" {
		a.Schema, a.ReleasedOff = oldReleasedPrefix+a.ReleasedOff, ""
	}
	return a
}

// ReadExported undoes [Attributes.Exported] for a change that comes from an export or from another server.
func (c *Change) ReadExported(key Key) {
	if schema := c.Patch.Schema; schema != nil && (c.Original != nil || strings.HasPrefix(*schema, oldReleasedPrefix)) {
		c.Patch = c.Patch.Converted(key)
	}
	for i := range c.Past {
		c.Past[i].ReadExported(key)
	}
}

// Converted returns the attributes that a version of format 8 has in format 9. Those of format 9 stay as they are.
func (a Attributes) Converted(key Key) Attributes {
	if list, ok := strings.CutPrefix(a.Schema, oldReleasedPrefix); ok && key.Group == MCPToolsGroup {
		a.Schema, a.ReleasedOff = "", list
	}
	return a
}

// Converted returns the patch that has the effect in format 9 which p has in format 8.
func (p Patch) Converted(key Key) Patch {
	if p.Schema != nil && key.Group == MCPToolsGroup {
		a := Attributes{Schema: *p.Schema}.Converted(key)
		p.Schema, p.ReleasedOff = &a.Schema, cmp.Or(p.ReleasedOff, &a.ReleasedOff)
	}
	return p
}

// attributesOf returns the attributes that a publish gives to a key whose version is base, which may be nil.
func (p *plan) attributesOf(key Key, patch Patch, base *Version) unique.Handle[Attributes] {
	if p.write.Format8 && p.converted {
		patch = patch.Converted(key)
	}
	return unique.Make(patch.onto(base))
}
