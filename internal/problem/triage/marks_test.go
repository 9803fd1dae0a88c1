package triage

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

const markGateway = `{"op":"must-run/set","time":5,"app":{"namespace":"prod","group":"g","application":"gateway"}}`

func restoreMarks(t *testing.T, m *Marks, write func(io.Writer) error) {
	t.Helper()
	var section bytes.Buffer
	if err := write(&section); err != nil {
		t.Fatal(err)
	}
	install, err := m.Restore(&section)
	if err != nil {
		t.Fatal(err)
	}
	install()
}

func TestBackupsHaveTheMarks(t *testing.T) {
	decisions := 0
	m := NewMarks(func(Decision) { decisions++ })
	if m.Backup() != nil {
		t.Error("there is a section before the first mark")
	}
	m.Apply([]byte(markGateway), 0, 0)
	m.Apply([]byte(strings.Replace(markGateway, "5", "6", 1)), 0, 0)
	backup := m.Backup()

	restoreMarks(t, m, m.AdaptBackup(nil))
	if got := m.Since(); len(got) != 0 {
		t.Errorf("got %v after a backup without marks", got)
	}
	restoreMarks(t, m, backup)
	if got := m.read().list; len(got) != 1 || got[0].Since != 5 || len(m.Since()) != 1 || decisions != 1 {
		t.Errorf("got %+v and %d decisions, want the first mark", got, decisions)
	}
}

func FuzzMarks(f *testing.F) {
	f.Add([]byte(markGateway))
	f.Add([]byte(`[{"application":"a"},null]`))
	f.Fuzz(func(t *testing.T, data []byte) {
		m := NewMarks(func(Decision) {})
		if install, err := m.Restore(bytes.NewReader(data)); err == nil {
			install()
		}
		m.Apply(data, 0, 0)
		if write := m.Snapshot(); write != nil {
			restoreMarks(t, m, write)
		}
	})
}
