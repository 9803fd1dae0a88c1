package state

import (
	"bytes"
	"context"
	"log/slog"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

// runLog runs a standalone log until stop is called.
func runLog(t *testing.T, dir string, table Table) (l *consensus.Log, stop func()) {
	t.Helper()
	l, err := consensus.New(consensus.DefaultConfig(dir, "a"), table, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- l.Run(ctx) }()
	select {
	case <-l.Ready():
	case err := <-done:
		t.Fatal(err)
	}
	return l, func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// TestRestoreIsOneStep checks that the snapshot which a restore installs has the domains that the
// backup lacks. A server that crashes before it takes another one starts from it.
func TestRestoreIsOneStep(t *testing.T) {
	var backup bytes.Buffer
	source, stop := runLog(t, t.TempDir(), newTable("", "2\n3\n", "4\n"))
	_, err := source.Backup(&backup)
	if stop(); err != nil {
		t.Fatal(err)
	}
	dir, table := t.TempDir(), newTable("1\n", "old\n", "old\n")
	target, stop := runLog(t, dir, table)
	_, err = target.Restore(&backup)
	if stop(); err != nil {
		t.Fatal(err)
	}
	table = newTable("", "", "")
	_, stop = runLog(t, dir, table)
	stop()
	if got, want := textsOf(table), [3]string{"1\n", "2\n3\n", "4\n"}; got != want {
		t.Errorf("after a restart the domains have %q, want %q", got, want)
	}
}
