package state

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

func TestUnavailableTellsWhetherTheOutcomeIsKnown(t *testing.T) {
	l := &Log{logger: slog.New(slog.DiscardHandler)}
	for cause, uncertain := range map[error]bool{
		fmt.Errorf("%w: %w", consensus.ErrUncertain, context.DeadlineExceeded): true,
		fmt.Errorf("%w: %w", consensus.ErrUncertain, consensus.ErrClosed):      true,
		context.DeadlineExceeded: false,
		consensus.ErrNoLeader:    false,
	} {
		e, ok := errors.AsType[*command.Error](l.Unavailable(cause))
		if !ok || e.Code != command.Unavailable || e.Uncertain != uncertain ||
			strings.Contains(e.Msg, "may still take effect") != uncertain || strings.Contains(e.Msg, "cannot be changed") == uncertain {
			t.Errorf("%v: got %#v", cause, e)
		}
	}
}
