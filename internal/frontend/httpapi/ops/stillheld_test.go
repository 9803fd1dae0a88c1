package ops_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// failingRestore is a store whose restores end with err.
type failingRestore struct {
	ops.Durable
	err error
}

func (f failingRestore) Restore(io.Reader) (opsv1.BackupInfo, error) {
	return opsv1.BackupInfo{}, f.err
}

// TestRevocationsFollowEveryRestoreThatReplacedTheData covers the restores that report a failure.
func TestRevocationsFollowEveryRestoreThatReplacedTheData(t *testing.T) {
	disk := errors.New("write /secret/path: input/output error")
	held := fmt.Errorf("%w: %w", ops.ErrStillHeld, disk)
	for _, tt := range []struct {
		name                  string
		restoreErr, revokeErr error
		revocations           int
		says                  []string
	}{
		{"the hold remains", held, nil, 1, []string{"the restore is incomplete", "repeat the restore", "the token stays revoked"}},
		{"the revocations fail too", held, disk, 1, []string{"the restore is incomplete", "revoke them once more"}},
		{"the restore is refused", command.Refuse(command.Unavailable, "", "", "the disk is full"), nil, 0, []string{"nothing was restored: the disk is full"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			core, _ := httpapitest.Core(httpapitest.Stopped{})
			revocations := 0
			api := ops.New(ops.Config{
				Naming: core, Durable: failingRestore{err: tt.restoreErr}, Log: slog.New(slog.DiscardHandler),
				KeepRevoked: func(context.Context, command.Cause) ([]string, error) {
					revocations++
					return []string{"the token stays revoked"}, tt.revokeErr
				},
			})
			server := httpapitest.Server(t, httpd.DefaultConfig(), httpd.Hooks{}, api.Routes()...)
			got := httpapitest.AskAndWait(t, server, httpapitest.WireRequest{Method: "POST", Target: "/rollcall/v1/restore", Body: "backup"})
			if got.Status != 500 || revocations != tt.revocations || strings.Contains(got.Body, "/secret/path") {
				t.Errorf("got %d %s after %d revocations, want 500 without the path after %d", got.Status, got.Body, revocations, tt.revocations)
			}
			for _, part := range tt.says {
				if !strings.Contains(got.Body, part) {
					t.Errorf("got %s, want %q", got.Body, part)
				}
			}
		})
	}
}
