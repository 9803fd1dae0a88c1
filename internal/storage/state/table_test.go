package state

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// lines is a domain whose state is a text.
type lines struct{ name, text string }

func (l *lines) Apply([]byte, uint64, int64) command.Result { return command.Result{Value: l.name} }

func (l *lines) Snapshot() func(io.Writer) error {
	if l.text == "" {
		return nil
	}
	text := l.text
	return func(w io.Writer) error {
		_, err := io.CopyBuffer(struct{ io.Writer }{w}, iotest.HalfReader(strings.NewReader(text)), make([]byte, 7))
		return err
	}
}

func (l *lines) Backup() func(io.Writer) error { return l.Snapshot() }

func (l *lines) Restore(r io.Reader) (func(), error) {
	text, err := io.ReadAll(r)
	return func() { l.text = string(text) }, err
}

func newTable(accounts, configs, rest string) Table {
	return Table{
		{Section: "accounts", Prefix: "auth/", FSM: &lines{"auth", accounts}},
		{Section: "configs", Prefix: "config/", FSM: &lines{"configs", configs}},
		{FSM: &lines{"naming", rest}},
	}
}

func textsOf(t Table) (texts [3]string) {
	for i, d := range t {
		texts[i] = d.FSM.(*lines).text
	}
	return texts
}

func TestCommandsReachTheirDomain(t *testing.T) {
	for data, want := range map[string]string{
		`{"op":"auth/add-role"}`:  "auth",
		`{"op":"auth/unknown"}`:   "auth",
		`{"op":"config/publish"}`: "configs",
		`{"op":"register"}`:       "naming",
		`{"op":"auth`:             "naming",
		"\x01compact":             "naming",
		"":                        "naming",
	} {
		if got := newTable("", "", "").Apply([]byte(data), 1, 0).(command.Result).Value; got != want {
			t.Errorf("%q went to %v, want %s", data, got, want)
		}
	}
}

func TestSections(t *testing.T) {
	long := `"` + strings.Repeat("x", 3*bufferSize) + `"`
	for _, tt := range []struct {
		name     string
		texts    [3]string
		snapshot string
	}{
		{"only the last domain", [3]string{"", "", "{}\n"}, "{}\n"},
		{"one line", [3]string{"{\"a\":1}\n", "", "{}\n"}, "{\"accounts\":{\"a\":1}}\n{}\n"},
		{"several lines", [3]string{"1\n", "2\n3\n", "{}\n"}, "{\"accounts\":1}\n{\"configs\":2}\n{\"configs\":3}\n{}\n"},
		{"long line", [3]string{"", long + "\n", "{}\n"}, `{"configs":` + long + "}\n{}\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			write, _ := newTable(tt.texts[0], tt.texts[1], tt.texts[2]).Snapshot()
			var snapshot bytes.Buffer
			if err := write(&snapshot); err != nil || snapshot.String() != tt.snapshot {
				t.Fatalf("wrote %.80q, %v; want %.80q", &snapshot, err, tt.snapshot)
			}
			table := newTable("kept", "kept", "kept")
			install, err := table.Restore(&snapshot)
			if err != nil {
				t.Fatal(err)
			}
			install()
			for i, got := range textsOf(table) {
				if want := tt.texts[i]; got != want && (want != "" || got != "kept") {
					t.Errorf("domain %d has %.80q, want %.80q", i, got, want)
				}
			}
		})
	}
}

func TestTruncatedSectionIsRefused(t *testing.T) {
	if _, err := newTable("", "", "").Restore(strings.NewReader(`{"configs":{"a":1`)); err == nil {
		t.Error("a truncated line was accepted")
	}
}

// FuzzRestore checks that a snapshot that is accepted is written again with the same bytes.
func FuzzRestore(f *testing.F) {
	f.Add("{\"accounts\":1}\n{\"configs\":2}\n{\"configs\":3}\n{}\n")
	f.Add("{\"configs\":}\n")
	f.Fuzz(func(t *testing.T, snapshot string) {
		table := newTable("", "", "")
		install, err := table.Restore(strings.NewReader(snapshot))
		if err != nil {
			return
		}
		install()
		write, _ := table.Snapshot()
		var again strings.Builder
		if err := write(&again); err != nil || again.String() != snapshot {
			t.Errorf("wrote %q, %v; want %q", &again, err, snapshot)
		}
	})
}

// layered is a domain whose snapshot has more than its backup, and that more than members compare.
type layered struct {
	lines
	finished func()
}

func (*layered) Backup() func(io.Writer) error { return (&lines{text: "\"backup\"\n"}).Snapshot() }
func (*layered) Comparable() func(io.Writer) error {
	return (&lines{text: "\"compared\"\n"}).Snapshot()
}
func (l *layered) FinishRestore() { l.finished() }

func TestEachCopyHasItsOwnPartOfTheState(t *testing.T) {
	table := newTable("", "", "")
	table[0].EmptyBackup = "null\n"
	table[2].FSM = &layered{lines: lines{text: "\"snapshot\"\n"}}
	snapshot, _ := table.Snapshot()
	backup, _ := table.Backup()
	for want, write := range map[string]func(io.Writer) error{
		"\"snapshot\"\n":                    snapshot,
		"{\"accounts\":null}\n\"backup\"\n": backup,
		"\"compared\"\n":                    table.Comparable(),
	} {
		var got strings.Builder
		if err := write(&got); err != nil || got.String() != want {
			t.Errorf("wrote %q, %v; want %q", &got, err, want)
		}
	}
}

func TestDomainsAreInstalledTogether(t *testing.T) {
	table := newTable("", "old\n", "old\n")
	last := table[2].FSM.(*lines)
	var seen string
	first := &layered{finished: func() { seen = last.text }}
	table[0].FSM = first
	if _, err := table.Restore(strings.NewReader("{\"accounts\":1}\n{\"configs\":2")); err == nil || first.text != "" {
		t.Errorf("Restore of a damaged section = %v, and the domain before it has %q", err, first.text)
	}
	install, err := table.Restore(strings.NewReader("{\"accounts\":1}\n3\n"))
	if err != nil {
		t.Fatal(err)
	}
	install()
	if seen != "3\n" {
		t.Errorf("the first domain finishes its restore while the last has %q", seen)
	}
}

// The next section would continue the line, and the snapshot could not be read.
func TestSectionWithoutLineBreakIsNotWritten(t *testing.T) {
	write, _ := newTable("1", "2\n", "3\n").Snapshot()
	if err := write(io.Discard); err == nil {
		t.Error("the snapshot is written")
	}
}
