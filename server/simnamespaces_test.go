package server

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/linearizable"
)

// operate changes namespaces at random members until the faults end.
func (w *world) operate(number int, random *rand.Rand) {
	for serial := 0; w.faulty.Load(); serial++ {
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
		near := w.near(random.IntN(len(w.sites)))
		if len(near) == 0 {
			continue
		}
		run := w.sites[near[random.IntN(len(near))]].run.Load()
		if run == nil {
			continue
		}
		// A new namespace every 40 s keeps the histories short.
		id := fmt.Sprintf("n%d-%d", time.Since(w.began)/(40*time.Second), random.IntN(2))
		call := linearizable.Call{Op: linearizable.Changes()[random.IntN(3)]}
		if call.Op != linearizable.Delete {
			call.Name = fmt.Sprintf("%d-%d", number, serial)
		}
		w.history.Record(number, id, call, func() (linearizable.Answer, bool) { return run.changeNamespace(w.ctx, id, call) })
	}
}

// changeNamespace makes a change. void: it had no effect, and will have none.
func (r *simRun) changeNamespace(ctx context.Context, id string, call linearizable.Call) (answer linearizable.Answer, void bool) {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	cause, n := command.Cause{Kind: command.CauseRequest}, registry.Namespace{ID: id, Name: call.Name}
	var err error
	switch call.Op {
	case linearizable.Create:
		err = r.parts.core.CreateNamespace(ctx, cause, n)
	case linearizable.Rename:
		err = r.parts.core.UpdateNamespace(ctx, cause, n)
	default:
		err = r.parts.core.DeleteNamespace(ctx, cause, id)
	}
	refusal, _ := errors.AsType[*command.Error](err)
	switch {
	case r.ended.Load(): // the member crashed, so nobody got an answer
		return linearizable.Answer{Unknown: true}, false
	case err == nil:
		return linearizable.Answer{}, false
	case refusal == nil || strings.Contains(refusal.Error(), "may still take effect"):
		return linearizable.Answer{Unknown: true}, false
	case refusal.Code == command.NamespaceExists || refusal.Code == command.NamespaceNotFound:
		return linearizable.Answer{Refused: true}, false
	}
	return linearizable.Answer{}, true
}

// readNamespaces reads all namespaces at all members. The members must have had time to
// apply all changes.
func (w *world) readNamespaces() {
	ids := w.history.IDs()
	for _, s := range w.sites {
		run := s.run.Load()
		if run == nil {
			continue // reported by compare
		}
		for _, id := range ids {
			w.history.Record(s.number, id, linearizable.Call{Op: linearizable.Read}, func() (linearizable.Answer, bool) {
				n, _ := run.parts.core.Store().NamespaceByID(id)
				return linearizable.Answer{Name: n.Name}, false
			})
		}
	}
}
