package state

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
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

// A caller proposes a command again while it is pending, and never if it has an error.
func TestOnlyCommandsWithoutAFinalResultArePending(t *testing.T) {
	l := &Log{logger: slog.New(slog.DiscardHandler)}
	results := l.results([]consensus.Proposed{
		{Result: command.Result{Value: 1}},
		{Err: &consensus.UnknownCommandError{Command: "new"}},
		{Err: consensus.ErrUncertain},
		{Err: consensus.ErrNoLeader},
	})
	if applied := results[0]; applied.Value != 1 || applied.Pending {
		t.Errorf("an applied command has the result %+v", applied)
	}
	if unknown := results[1]; !command.HasCode(unknown.Err, command.Unavailable) || unknown.Pending {
		t.Errorf("a command that a member does not know has the result %+v", unknown)
	}
	if !results[2].Pending || !results[3].Pending {
		t.Errorf("commands without a commit have the results %+v", results[2:])
	}
}

func TestFaultsOfTheLogAreRefusals(t *testing.T) {
	l := &Log{logger: slog.New(slog.DiscardHandler)}
	for _, cause := range []error{
		&consensus.UnknownCommandError{Command: "new"}, datadir.Explain("write", "log.db", syscall.ENOSPC),
		consensus.ErrDiskHangs, consensus.ErrStalled, consensus.ErrClosed,
	} {
		if err := l.Unavailable(cause); !command.HasCode(err, command.Unavailable) {
			t.Errorf("%q becomes %#v, want a refusal that lets clients try another member", cause, err)
		}
	}
}

// During an upgrade, only the new commands are refused.
func TestUnknownCommandIsNoFaultOfTheStorage(t *testing.T) {
	l := &Log{logger: slog.New(slog.DiscardHandler)}
	got := l.Unavailable(&consensus.UnknownCommandError{Command: "new"}).Error()
	if strings.Contains(got, "cannot be changed") || !strings.Contains(got, "upgrade or remove that member") {
		t.Errorf("got %q, want only the advice about the member", got)
	}
}

func TestMemberNamesTheCommandsOfAllDomains(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		table := newTable("", "", "")
		table[0].Commands = []string{"auth/add-role"}
		table[2].Commands = []string{"register"}
		table[2].NameOf = func(data []byte) string { return string(data) }
		s := runMember(t, table)
		for data, known := range map[string]bool{`{"op":"auth/add-role"}`: true, "register": true, `{"op":"auth/newer"}`: false, "newer": false} {
			if _, err := s.Propose(t.Context(), []byte(data)); (err == nil) != known {
				t.Errorf("Propose(%s) = %v, want success: %v", data, err, known)
			}
		}
	})
}

func TestMemberWithoutClusterDecidesNothing(t *testing.T) {
	table := newTable("", "", "")
	if s := newServer(t, table, nil); !s.IsLeader() || !s.HasLeader() {
		t.Error("a standalone server lacks a leader")
	}
	if s := newServer(t, table, &consensus.ClusterConfig{Network: peertest.New().Host("a:1")}); s.IsLeader() || s.HasLeader() {
		t.Error("a member that has not started has a leader")
	}
}

func TestRefusedGrowthIsRememberedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := runServer(t, newTable("", "", ""))
		if _, err := datadir.SpaceOf(s.cfg.Dir.Path(".")); err != nil {
			t.Skip(err)
		}
		if err := s.CheckRoom(1, 1<<60); !command.HasCode(err, command.Unavailable) || s.RefusedGrowth(time.Second) == nil {
			t.Errorf("CheckRoom = %v, RefusedGrowth = %v, want a refusal", err, s.RefusedGrowth(time.Second))
		}
		time.Sleep(time.Second)
		if refusal := s.RefusedGrowth(time.Second); refusal != nil {
			t.Errorf("the refusal %v is still reported", refusal)
		}
	})
}
