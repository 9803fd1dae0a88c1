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
