package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
	"github.com/rollcall-registry/rollcall/internal/migrate/mirror"
)

// writeCheckPause is the time until a failed check of the write access is repeated.
const writeCheckPause = 15 * time.Second

// write is a kind of change that a mirror makes at one side.
type write struct {
	side int
	what string
	// check returns an [admin.RequestError] if the server would refuse the change.
	check func(ctx context.Context, server *admin.Server, namespace string) error
}

// configWrites returns the writes of a mirror of configurations.
func configWrites(back bool) []write {
	receiver := 1
	if back {
		receiver = 0
	}
	publish := func(ctx context.Context, server *admin.Server, namespace string) error {
		return server.CheckPublish(ctx, namespace, remote.DefaultGroup)
	}
	return []write{{receiver, "configurations", publish}, {1 - receiver, "Dubbo's mappings", checkMappings}}
}

// checkMappings checks the only write to the source of configurations, in a namespace that Dubbo uses.
func checkMappings(ctx context.Context, server *admin.Server, namespace string) error {
	const group = "mapping"
	refusal := server.CheckPublish(ctx, namespace, group)
	if !admin.Refused(refusal) {
		return refusal
	}
	keys, err := server.Configs(ctx, []string{namespace}, false)
	if slices.ContainsFunc(keys, func(key admin.Listed) bool { return key.Group == group }) {
		return refusal
	}
	return err
}

// serviceWrites returns the writes of a mirror of services.
func (f *mirrorFlags) serviceWrites() []write {
	register := func(ctx context.Context, server *admin.Server, namespace string) error {
		for _, pattern := range f.groups {
			if err := server.CheckRegister(ctx, namespace, strings.ReplaceAll(pattern, "*", remote.DefaultGroup)); err != nil {
				return err
			}
		}
		return nil
	}
	writes := []write{{1, "instances", register}}
	if f.bothWays {
		writes = append(writes, write{0, "instances", register})
	}
	return writes
}

// checkWrites reports the writes that the registries would refuse in the namespaces; nil means all. After
// a refusal or without an answer, it repeats the check until that passes or the registries are closed.
func (r *registries) checkWrites(ctx context.Context, namespaces []string, writes []write) {
	refused, err := r.refusedWrites(ctx, namespaces, writes)
	r.startup.setRefusedWrites(refused)
	printObstacles(r.clients[1].Notes, refused)
	ctx, cancel := context.WithCancel(ctx)
	var repeating sync.WaitGroup
	r.onClose(repeating.Wait)
	r.onClose(cancel)
	repeating.Go(func() {
		for (err != nil || len(refused) > 0) && sleep.For(ctx, writeCheckPause) {
			refused, err = r.refusedWrites(ctx, namespaces, writes)
			if err == nil { // the mirror itself reports a registry that is away
				r.startup.setRefusedWrites(refused)
			}
		}
	})
}

func (r *registries) refusedWrites(ctx context.Context, namespaces []string, writes []write) (refused []mirror.Obstacle, err error) {
	if namespaces == nil {
		if namespaces, err = r.namespaces(ctx); err != nil {
			return nil, err
		}
	}
	for _, w := range writes {
		server := r.admins[w.side]
		for _, namespace := range namespaces {
			err := r.await(w.side, "the check of the write access", func() error { return w.check(ctx, server, namespace) })
			if admin.Refused(err) {
				text := fmt.Sprintf("cannot write %s in the namespace %s: %v", w.what, namespace, err)
				refused = append(refused, mirror.Obstacle{Registry: server.Name, Text: text})
			} else if err != nil {
				return refused, err
			}
		}
	}
	return refused, nil
}
