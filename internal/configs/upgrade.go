package configs

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// hasOldMember reports whether a member of the cluster knows only the legacy commands of the
// catalog, as during a rolling upgrade.
func (s *Store) hasOldMember() bool { return s.log.CheckCommand(catalog.RevisedWrite) != nil }

// makeLegacy turns w into a write that old members can apply. The log then does not enforce the
// present rules, so makeLegacy applies them to the state of this member: it returns an error if the
// rules refuse w, and copies the data keys that the rules keep. A concurrent write can come between
// this check and the commit.
func (s *Store) makeLegacy(ctx context.Context, w *catalog.Write) error {
	if w.Adopt {
		return command.Refuse(command.Unavailable, "adopt", "", "configurations can be adopted only when all members run the new version; `rollcall members` shows their versions")
	}
	for i := range w.Changes {
		withoutCutoff(&w.Changes[i])
	}
	if !s.Sync(ctx) {
		return s.ErrOutdated()
	}
	outcomes, err := s.catalog.Plan(w)
	if err != nil {
		return err
	}
	for i, outcome := range outcomes {
		if change := &w.Changes[i]; change.Action == catalog.Publish && outcome.Op != catalog.Skipped {
			change.DataKey = outcome.Version.DataKey
		}
	}
	w.Legacy = true
	return nil
}

func withoutCutoff(c *catalog.Change) {
	if c.Gray != nil {
		c.Gray = new(c.Gray.WithoutCutoff())
	}
	for i := range c.Past {
		withoutCutoff(&c.Past[i])
	}
}
