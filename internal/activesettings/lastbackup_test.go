package activesettings

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"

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
	if _, got := restored.LastBackup(); got != 1 {
		t.Errorf("a snapshot has %d, want 1", got)
	}
}

// doubt is one doubt, which an acceptance ends.
type doubt struct {
	noDoubts
	open bool
}

func (d *doubt) Doubt(context.Context) (string, []confirm.Objection, func(context.Context, command.Cause) (string, error)) {
	if !d.open {
		return "", nil, nil
	}
	return "old data", []confirm.Objection{{Kind: confirm.BackupConflict, Subject: "a@2"}}, func(context.Context, command.Cause) (string, error) {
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
	for _, order := range []Order{{Accepted: confirm.Accepted{"backup-conflict a@2"}}, {Accepted: confirm.Everything()}} {
		if _, _, err := k.Apply(t.Context(), order, command.Cause{}); !errors.Is(err, ErrAmbiguous) || !strings.Contains(err.Error(), "--only data") {
			t.Errorf("%+v: got %v, want the choice", order, err)
		}
	}
	for _, only := range []string{OnlyData, ""} {
		got, _, err := k.Apply(t.Context(), Order{Accepted: confirm.Everything(), Only: only}, command.Cause{})
		if isData := only == OnlyData; err != nil || k.deps.State.AllowsPlain() == isData || (got.BackupID != "") != isData {
			t.Errorf("only %q: got %+v, %v; plain backups are allowed: %t", only, got, err, k.deps.State.AllowsPlain())
		}
	}
}

func TestOrderAboutAMemberEndsNoDoubt(t *testing.T) {
	r := newRig(t, "backup-to=a")
	r.expect("backup-to=a")
	k, d := r.keepers[0], &doubt{open: true}
	k.ConfirmAlso(d)
	if _, _, err := k.Apply(t.Context(), Order{Member: k.deps.ID, Accepted: confirm.Everything()}, command.Cause{}); !errors.Is(err, ErrAmbiguous) || !d.open {
		t.Errorf("got %v, want a refusal", err)
	}
	if _, _, err := k.Apply(t.Context(), Order{Accepted: confirm.Everything()}, command.Cause{}); err != nil || d.open || k.deps.State.AllowsPlain() {
		t.Errorf("got %v, want only the end of the doubt", err)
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

// awaitsPlain is a server whose backups fail, because they would follow encrypted ones.
type awaitsPlain struct{ noDoubts }

func (awaitsPlain) AwaitsPlain(context.Context) bool { return true }

func TestPlainBackupsAfterARestoreNeedAnAcceptance(t *testing.T) {
	r := newRig(t, "backup-to=a")
	r.expect("backup-to=a")
	k := r.keepers[0]
	k.ConfirmAlso(awaitsPlain{})
	_, found, err := k.Apply(t.Context(), Order{}, command.Cause{})
	if err == nil || len(found) != 1 || k.deps.State.AllowsPlain() {
		t.Fatalf("got %v and %v, want one objection", found, err)
	}
	if _, _, err := k.Apply(t.Context(), Order{Accepted: confirm.Accepted{found[0].Acceptance()}}, command.Cause{}); err != nil || !k.deps.State.AllowsPlain() {
		t.Errorf("got %v, want plain backups", err)
	}
}
