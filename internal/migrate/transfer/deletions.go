package transfer

import (
	"context"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// deletions returns the deletions in the target, which an import must not undo unless it overwrites their part.
func (r *run) deletions() *admin.Deletions {
	r.findDeletions.Do(func() { r.deleted = r.to.Deletions() })
	return r.deleted
}

// whyDeleted is the reason for leaving out what was deleted in the target.
func (r *run) whyDeleted(part string) string {
	return "was deleted in " + r.to.Name + "; --overwrite-only " + part + " creates it again"
}

// addPersistent registers a persistent instance that the target lacks, unless somebody has deregistered it there.
func (r *run) addPersistent(ctx context.Context, name rollcall.Service, item Item, i rollcall.Instance) error {
	if !r.overwrites(Services) {
		switch isDeleted, err := r.deletions().HasInstance(ctx, name, &i); {
		case err != nil:
			return err
		case isDeleted:
			r.leaveOut(item.Kind, item.Name, r.whyDeleted(Services))
			return nil
		}
	}
	return r.mend(item, func() error { return r.to.Register(ctx, name, admin.Unmarked(i)) })
}
