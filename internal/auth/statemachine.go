package auth

import (
	"io"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// StateMachine applies the log to a [Directory].
type StateMachine struct {
	Directory *Directory
	// Changed is called after each change that took effect. It must not block.
	Changed func(Change)
	// Site, if set, describes this site. It must not block.
	Site func() Site
}

// Site has the facts that decide whether the signing keys of a backup belong to this site.
type Site struct {
	// Name is the default name if IsUnnamed is true. Primary names the site that this one follows, or is empty.
	Name, Primary string
	IsUnnamed     bool
}

// Apply applies one encoded [Change]. For a new permission of [AnonymousRole], the value is true unless a wildcard had allowed it before.
func (m StateMachine) Apply(data []byte, _ uint64, _ int64) command.Result {
	change, err := DecodeChange(data)
	if err != nil {
		return command.Result{Err: err, Unreadable: true}
	}
	if grantsSecret(change.Command) && command.Name(data) == logCommands.NameOf(change.Command) {
		return command.Result{Err: refuse(Invalid, "v1.4 has proposed a permission for sealed values, which it does not know")}
	}
	if key, ok := change.Command.(*AddAccessKey); ok {
		key.created = change.At.Wall
	}
	if err := m.Directory.Apply(change.Command); err != nil {
		return command.Result{Err: err}
	}
	m.Changed(change)
	if c, ok := change.Command.(*GrantAccess); ok {
		for _, step := range c.steps {
			m.Changed(Change{At: change.At, Cause: change.Cause, Command: step})
		}
	}
	if c, ok := change.Command.(*AddPermission); ok && c.Role == AnonymousRole {
		return command.Result{Value: !m.Directory.rightsOf(AnonymousUser).hasWildcardFor(Grant{Resource: c.Resource, Action: c.Action})}
	}
	return command.Result{}
}

// Snapshot returns a function that writes the accounts as they are now, or nil if there are none.
func (m StateMachine) Snapshot() func(io.Writer) error {
	if m.Directory.Empty() && !m.Directory.hasConverted() {
		return nil
	}
	return m.Directory.Snapshot()
}

// Backup is Snapshot with the name of the site, to which the signing keys belong.
func (m StateMachine) Backup() func(io.Writer) error {
	if m.Directory.Empty() {
		return nil
	}
	doc := m.Directory.document()
	site := m.site()
	doc.Site = site.Name
	doc.Primary = site.Primary
	return doc.write
}

// Comparable is like Snapshot, because members may differ in the name of the site. It leaves out the origin, which
// a member of v1.4 does not keep.
func (m StateMachine) Comparable() func(io.Writer) error {
	if m.Snapshot() == nil {
		return nil
	}
	doc := m.Directory.document()
	doc.Origin = origin{}
	return doc.write
}

func (m StateMachine) site() Site {
	if m.Site == nil {
		return Site{}
	}
	return m.Site()
}

// Restore is [Directory.Restore].
func (m StateMachine) Restore(r io.Reader) (install func(), err error) { return m.Directory.Restore(r) }
