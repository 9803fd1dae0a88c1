package activesettings

import (
	"bytes"
	"context"
	"strconv"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
)

func TestLastBackup(t *testing.T) {
	r := newRig(t, "backup-to=a", "backup-to=a", "backup-to=a")
	note := func(to string, number, want int64) {
		t.Helper()
		if err := r.keepers[0].NoteBackup(t.Context(), to, number); err != nil {
			t.Fatal(err)
		}
		if _, got := r.keepers[1].deps.State.LastBackup(); got != want {
			t.Errorf("after the number %d in %s, got %d, want %d", number, to, got, want)
		}
	}
	note("a", 4, 0) // there is no record yet
	r.expect("backup-to=a")
	note("a", 5, 5)
	for i := range r.keepers {
		r.start(i, "backup-to=a follow-accounts=off")
	}
	r.expect("backup-to=a follow-accounts=off")
	note("a", 4, 5)
	note("b", 1, 1)

	state := r.keepers[0].deps.State
	for _, want := range []int64{1, 0} {
		var snapshot bytes.Buffer
		if err := state.Snapshot()(&snapshot); err != nil {
			t.Fatal(err)
		}
		restored := NewState(state.local)
		install, err := restored.Restore(&snapshot)
		if err != nil {
			t.Fatal(err)
		}
		install()
		if _, got := restored.LastBackup(); got != want {
			t.Errorf("a snapshot has %d, want %d", got, want)
		}
		state.ForgetLastBackup()
	}
}

// doubt is one doubt, which an acceptance ends.
type doubt struct{ open bool }

func (d *doubt) Doubt(context.Context) (string, func(context.Context, command.Cause) (string, error)) {
	if !d.open {
		return "", nil
	}
	return "old data", func(context.Context, command.Cause) (string, error) {
		d.open = false
		return "id", nil
	}
}

func TestEndOfDoubtKeepsEncryption(t *testing.T) {
	r := newRig(t, "backup-to=a backup-recipient=k")
	r.expect("backup-recipient=k backup-to=a")
	r.start(0, "backup-to=a")
	k := r.keepers[0]
	k.ConfirmAlso(&doubt{open: true})
	if got, err := k.Apply(t.Context(), "", false, command.Cause{}); err != nil || got.Doubt == "" || got.BackupID != "" {
		t.Errorf("without a confirmation, got %+v, %v", got, err)
	}
	for _, want := range []bool{false, true} {
		if _, err := k.Apply(t.Context(), "", true, command.Cause{}); err != nil {
			t.Fatal(err)
		}
		if got := k.deps.State.AllowsPlain(); got != want {
			t.Errorf("plain backups are allowed: %v, want %v", got, want)
		}
	}
}

func TestLineOutlastsSettings(t *testing.T) {
	r := newRig(t, "backup-to=a")
	r.expect("backup-to=a")
	for i, want := range []bool{true, false} {
		data := []byte(strconv.Itoa(i))
		if err := r.keepers[0].ReplaceLine(t.Context(), 0, data, command.Cause{}, "note"); (err == nil) != want {
			t.Errorf("replacement %d of the first revision: %v", i, err)
		}
	}
	r.start(0, "backup-to=b")
	r.expect("backup-to=b")
	if revision, data := r.keepers[0].deps.State.Line(); revision != 1 || string(data) != "0" {
		t.Errorf("the line is %s in revision %d", data, revision)
	}
}
