package transfer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
	"github.com/rollcall-registry/rollcall/internal/migrate/framework"
)

// A batch is written when it has this many configurations or bytes.
const (
	batchSize  = 200
	batchBytes = 4 << 20
)

// batch collects changes of configurations. Each write waits for the disks of the cluster.
type batch struct {
	mu      sync.Mutex
	changes []admin.Change
	bytes   int
}

// add adds a change. If the batch is full, it returns all changes and empties it.
func (b *batch) add(c admin.Change) (full []admin.Change) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.changes = append(b.changes, c)
	for _, v := range c.Want.Versions {
		b.bytes += len(v.Content)
	}
	for i := range c.Past {
		b.bytes += len(c.Past[i].Content)
	}
	if len(b.changes) >= batchSize || b.bytes >= batchBytes {
		full = b.changes
		b.changes = nil
		b.bytes = 0
	}
	return full
}

func (r *run) configs(ctx context.Context, namespaces []string) error {
	keys, err := r.from.Configs(ctx, namespaces, r.Namespaces == nil)
	if err != nil {
		return err
	}
	unknown := r.to.Unknown(ctx, keys)
	var b batch
	err = each(ctx, r, "configurations", workers, keys, func(ctx context.Context, key admin.Listed) error {
		change, err := r.config(ctx, key, unknown[key.Key])
		if change == nil {
			return r.tolerate(KindConfig, key.String(), err)
		}
		return r.write(ctx, b.add(*change))
	})
	if err != nil {
		return err
	}
	if err := r.write(ctx, b.changes); err != nil || r.Mode != Verify {
		return err
	}
	ours, err := r.to.Configs(ctx, namespaces, r.Namespaces == nil)
	if err != nil {
		return err
	}
	listed := make(map[admin.Key]bool, len(keys))
	for _, key := range keys {
		listed[key.Key] = true
	}
	var onlyOurs []admin.Listed
	for _, key := range ours {
		if !listed[key.Key] {
			onlyOurs = append(onlyOurs, admin.Listed{Key: key.Key})
		}
	}
	err = each(ctx, r, "configurations of "+r.to.Name, workers, onlyOurs, func(ctx context.Context, key admin.Listed) error {
		return r.tolerate(KindConfig, key.String(), r.extraConfig(ctx, key))
	})
	if err != nil {
		return err
	}
	return r.listeners(ctx, slices.Concat(keys, onlyOurs)) // clients also listen to missing configurations
}

// extraConfig reports a configuration that only the target has.
func (r *run) extraConfig(ctx context.Context, key admin.Listed) error {
	ours, err := r.to.Config(ctx, key, admin.Config{})
	switch {
	case err != nil || !ours.Exists():
	case ours.Copied && !framework.Writes(key.Key):
		r.leaveOut(KindConfig, key.String(), fmt.Sprintf("the configuration was imported, but %s no longer has it. Clients that move to Rollcall would still see the copy. `%s` deletes it",
			r.from.Name, cmdline.Format("config delete", []string{"-n", key.Namespace}, key.Group+"/"+key.DataID)))
	default:
		r.extra(KindConfig, key.String())
	}
	return err
}

// config compares a configuration, and returns the change that it needs, or nil. isUnknown says that the target has no version of it.
func (r *run) config(ctx context.Context, key admin.Listed, isUnknown bool) (change *admin.Change, err error) {
	var ours admin.Config
	if !isUnknown {
		if ours, err = r.to.Config(ctx, admin.Listed{Key: key.Key}, admin.Config{}); err != nil {
			return nil, err
		}
	}
	if ours.Revision == 0 && !ours.Exists() && !r.overwrites(Configs) { // the history has no version
		if ours.Edited, err = r.deletions().HasConfig(ctx, key.Key); err != nil {
			return nil, err
		}
	}
	theirs, err := r.from.Config(ctx, key, ours)
	if err != nil {
		return nil, err
	}
	if !theirs.Exists() {
		r.leaveOut(KindConfig, key.String(), "the source lists this configuration, but cannot find it; if it was just deleted, run the command again")
		return nil, nil //nolint:nilnil // there is no change
	}
	r.count(KindConfig, 1)
	if losses := theirs.Losses(); losses != "" {
		r.leaveOut(KindGray, key.String(), losses)
	}
	if theirs.Hidden {
		r.leaveOut(KindConfig, key.String(), `the source has different content for this configuration in the empty namespace and in "public". Only
the content in the empty namespace is imported. Delete one of the two, or make them equal`)
	}
	change = &admin.Change{Key: key.Key, Have: ours, Want: theirs}
	merged := framework.Writes(key.Key) && ours.Exists()
	if merged {
		change.Want = framework.Merge(key.Key, theirs, ours, ours.Edited)
	}
	switch {
	case len(admin.Differences(change.Want, ours)) == 0:
		return nil, nil //nolint:nilnil // there is no change
	case ours.Edited && !merged && !r.overwrites(Configs):
		what := "was deleted in "
		if ours.Exists() {
			what = describe(change) + ", and was edited in "
		}
		r.leaveOut(KindConfig, key.String(), what+r.to.Name+"; --overwrite-only configs discards that change")
		return nil, nil //nolint:nilnil // there is no change
	}
	if err := r.from.CheckPublic(ctx, key.Key); err != nil {
		return nil, err
	}
	if r.History && r.Mode == Import && !ours.Exists() {
		// A configuration without its history would count as complete in the next import.
		if change.Past, err = r.from.History(ctx, key.Key); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(change.Past, func(v admin.Version) bool { return v.Decrypted() }) {
			r.note(KindConfig, key.String(), "old versions are not imported, because the configuration is encrypted and "+r.from.Name+" shows them only as clear text")
			change.Past = nil
		}
	}
	return change, nil
}

func describe(c *admin.Change) string {
	if !c.Have.Exists() {
		return missing
	}
	return "differs in " + strings.Join(admin.Differences(c.Want, c.Have), ", ")
}

// write makes changes. If Rollcall refuses them, it tries both halves, to find the cause.
func (r *run) write(ctx context.Context, changes []admin.Change) (err error) {
	if r.Mode == Import && len(changes) > 0 {
		err = r.to.Write(ctx, changes...)
	}
	if admin.Refused(err) && len(changes) > 1 {
		for half := range slices.Chunk(changes, (len(changes)+1)/2) {
			if err := r.write(ctx, half); err != nil {
				return err
			}
		}
		return nil
	}
	for i := range changes {
		if err := r.mend(Item{KindConfig, changes[i].String(), describe(&changes[i])}, func() error { return err }); err != nil {
			return err
		}
	}
	return nil
}
