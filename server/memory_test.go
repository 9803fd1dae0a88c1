package server

import (
	"runtime/debug"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// loneSender is a [budget.Sender] without a connection.
type loneSender struct{}

func (loneSender) BeginLargeWork() string { return "test" }

func (loneSender) Client() budget.Client { return budget.Client{Disconnect: func() {}} }

func TestNoRequestGetsMoreMemoryThanTheMachineHas(t *testing.T) {
	t.Parallel()
	limit := debug.SetMemoryLimit(-1)
	b := newTeam(t, 1).members[0].components.Load().budget
	reserve := func(size int64) error {
		r := b.NewRequest(t.Context(), loneSender{})
		defer r.End()
		return budget.Reserve(&r, size)
	}
	waittest.Until(t, "the server refuses a request for a petabyte", func() bool {
		err := reserve(1 << 50)
		return err != nil && strings.Contains(err.Error(), "give the server more memory")
	})
	if err := reserve(16 << 20); err != nil {
		t.Errorf("a request for 16 MiB: %v", err)
	}
	if got := debug.SetMemoryLimit(-1); got != limit {
		t.Errorf("the memory limit of the runtime has changed from %d to %d", limit, got)
	}
}
