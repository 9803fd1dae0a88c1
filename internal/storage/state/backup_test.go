package state

import (
	"bytes"
	"context"
	"fmt"
	"io"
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
	stop()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	table := newTable("1\n", "old\n", "old\n")
	target, stop := runLog(t, dir, table)
	_, err = target.Restore(&backup)
	stop()
	if err != nil {
		t.Fatal(err)
	}
	table = newTable("", "", "")
	_, stop = runLog(t, dir, table)
	stop()
	if got, want := textsOf(table), [3]string{"1\n", "2\n3\n", "4\n"}; got != want {
		t.Errorf("after a restart the domains have %q, want %q", got, want)
	}
}

// adapting is a domain that notes each restore in its state.
type adapting struct{ lines }

func (a *adapting) AdaptBackup(section io.Reader) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := fmt.Fprintln(w, section != nil) // leaves the section unread
		return err
	}
}

func TestDomainAdaptsItsBackup(t *testing.T) {
	for saved, want := range map[string]string{"1\n2\n": "true\n", "": "false\n"} {
		var backup, restored bytes.Buffer
		write, _ := newTable(saved, "3\n", "4\n").Backup()
		if err := write(&backup); err != nil {
			t.Fatal(err)
		}
		table := newTable("", "", "")
		table[0].FSM = &adapting{lines{text: "old\n"}}
		if err := table.Complete(&backup)(&restored); err != nil {
			t.Fatal(err)
		}
		plain := newTable("", "", "")
		install, err := plain.Restore(&restored)
		if err != nil {
			t.Fatal(err)
		}
		install()
		if got, want := textsOf(plain), [3]string{want, "3\n", "4\n"}; got != want {
			t.Errorf("backup with %q: restored %q, want %q", saved, got, want)
		}
	}
}

func TestDigestIgnoresBookkeeping(t *testing.T) {
	digest := func(bookkeeping, data string) string {
		table := newTable(bookkeeping, data, "")
		table[0].Bookkeeping = true
		l, err := New(Config{Consensus: consensus.DefaultConfig(t.TempDir(), "a"), Domains: table}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		sum, err := l.Digest()
		if err != nil {
			t.Fatal(err)
		}
		return sum
	}
	if digest("1\n", "1\n") != digest("2\n", "1\n") {
		t.Error("a change of the bookkeeping changes the digest")
	}
	if digest("1\n", "1\n") == digest("1\n", "2\n") {
		t.Error("a change of the data does not change the digest")
	}
}
