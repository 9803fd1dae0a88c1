package naming

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// slowLog is the log of a member whose commits take some time. It drops a proposal whose caller
// gives up.
type slowLog struct {
	*testMember
	delay    time.Duration
	proposed atomic.Int32
}

func (l *slowLog) ProposeAll(ctx context.Context, commands []registry.Command) []command.Result {
	l.proposed.Add(int32(len(commands)))
	select {
	case <-ctx.Done():
		return slices.Repeat([]command.Result{{Pending: true}}, len(commands))
	case <-time.After(l.delay):
		return l.testMember.ProposeAll(ctx, commands)
	}
}

func TestSlowLogIsNotFlooded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 2)
		m := c.members[0]
		k := key("10.0.0.1", 1, "DEFAULT")
		m.linked = false
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.linked = true
		log := &slowLog{testMember: m, delay: 3 * time.Second}
		m.replica.Join(log, m.replica.self)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var running sync.WaitGroup
		running.Go(func() { _ = m.replica.Run(ctx) })
		running.Wait()

		if pending, proposed := m.replica.Pending(), log.proposed.Load(); pending != 0 || proposed > 3 {
			t.Errorf("%d changes are pending after %d proposals, want none after at most 3", pending, proposed)
		}
		c.members[1].catchUp()
		c.expect(k, 1)
	})
}
