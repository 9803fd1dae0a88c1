package keyedit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

func yaml(text string) Content { return Content{DataID: "a.yaml", Text: text} }

func TestApply(t *testing.T) {
	const target = "a: 1\nb: ${a}\nl: [x]\n"
	for _, c := range []struct {
		edits                  []Edit
		want, message, refusal string
	}{
		{
			edits: []Edit{
				{Op: Set, Key: "a", Value: "1"},
				{Op: Copy, Key: "c.d"},
				{Op: Add, Key: "e", Value: "2"},
				{Op: Delete, Key: "b"},
				{Op: Set, Key: "l[0]", Value: "z"},
			},
			want: "a: 1\nl: [z]\nc:\n  d: 3\ne: 2\n", message: "set e, l[0]; deleted b; copied c.d from test",
		},
		{edits: []Edit{{Op: Delete, Key: "a"}, {Op: Delete, Key: "b"}}, want: "l: [x]\n", message: "deleted a, b"},
		{edits: []Edit{{Op: Delete, Key: "a"}, {Op: Set, Key: "b", Value: "2"}}, want: "b: 2\nl: [x]\n", message: "set b; deleted a"},
		{edits: []Edit{{Op: Delete, Key: "a"}}, refusal: `used by the key "b"`},
		{edits: []Edit{{Op: Delete, Key: "l"}, {Op: Add, Key: "m", Value: "${l[0]}"}}, refusal: `used by the key "m"`},
		{edits: []Edit{{Op: Delete, Key: "b"}, {Op: Set, Key: "l", Value: "1"}}, refusal: `"l" in line 3 is a list`}, // the line of the stored content
	} {
		b := &Batch{Edits: c.edits, Source: yaml("c: {d: 3}")}
		got, err := b.Compute(t.Context(), yaml(target))
		if _, refused := errors.AsType[*Error](err); refused != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%v: got the error %v, want %q", c.edits, err, c.refusal)
		}
		if message := Describe(got.Changed, "test"); got.Text != c.want || message != c.message {
			t.Errorf("%v: got %q and the message %q, want %q and %q", c.edits, got.Text, message, c.want, c.message)
		}
	}
}

func properties(text string) Content { return Content{DataID: "a.properties", Text: text} }

func TestKeysBelowLists(t *testing.T) {
	const routes, example = "routes[0].uri=x\nroutes[1].uri=y\n", `names like "routes[0].uri"`
	for _, c := range []struct {
		target  Content
		edit    Edit
		objects bool // instead of a refusal
		refusal string
	}{
		{properties(routes), Edit{Op: Set, Key: "routes.1.uri", Value: "z"}, false, example},
		{properties(routes), Edit{Op: Add, Key: "routes.1.uri", Value: "z"}, true, example},
		{properties(routes), Edit{Op: Add, Key: "Routes[-1].uri", Value: "z"}, true, example},
		{properties(routes), Edit{Op: Copy, Key: "routes.b.uri"}, true, example},
		{properties("routes[]=x,y"), Edit{Op: Add, Key: "routes.1", Value: "z"}, true, "is a list"},
		{yaml("routes:\n- uri: x"), Edit{Op: Set, Key: "routes[b].uri", Value: "z"}, false, example},
		{yaml("routes: []"), Edit{Op: Set, Key: "routes.0", Value: "z"}, false, "is a list"},
		{properties(routes), Edit{Op: Add, Key: "routes2.uri", Value: "z"}, false, ""},
		{properties(routes + "routes.limit=1"), Edit{Op: Set, Key: "routes.limit", Value: "2"}, false, ""},
		{properties("pages[404]=x"), Edit{Op: Add, Key: "pages.other", Value: "y"}, false, ""},
	} {
		b := &Batch{Edits: []Edit{c.edit}, Source: properties("routes.b.uri=z")}
		result, err := b.Apply(t.Context(), c.target)
		if c.objects && err == nil && len(result.BelowList) == 1 {
			err = result.BelowList[0]
		} else if c.objects || len(result.BelowList) > 0 {
			t.Errorf("%v: got %v and the objections %v", c.edit, err, result.BelowList)
		}
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%v in %q: got %v, want %q", c.edit, c.target.Text, err, c.refusal)
		}
	}
}

func TestCopiesNameKeysLeftBehind(t *testing.T) {
	source := yaml("host: x\nmaxSize: 1\nl: [x]\nurl: ${host}/${host}\nsafe: ${host:y} ${HOME} ${HOST} ${here}\nhere: 1\nm:\n- ${max-size}${l[0]}\n")
	for copies, want := range map[string]string{"url": "host", "url host": "", "safe": "", "m url": "maxSize l host"} {
		b := &Batch{Source: source}
		for key := range strings.FieldsSeq(copies) {
			b.Edits = append(b.Edits, Edit{Op: Copy, Key: key})
		}
		got, err := b.Compute(t.Context(), yaml("here: ${host}"))
		if err != nil || strings.Join(got.LeftBehind, " ") != want {
			t.Errorf("copies of %s: got %q, %v; want %q", copies, got.LeftBehind, err, want)
		}
	}
}

func TestPropertiesKeepTheirWayOfWritingUnicode(t *testing.T) {
	for _, c := range []struct {
		target string
		edit   Edit
		want   string
	}{
		{"a=店\n", Edit{Op: Set, Key: "a", Value: "中\u3000😀"}, "a=中\u3000😀\n"},
		{"a=店\n", Edit{Op: Add, Key: "中", Value: "\u0085\u2028"}, "a=店\n中=\\u0085\\u2028\n"},
		{"a=店\n", Edit{Op: Copy, Key: "escaped"}, "a=店\nescaped=中\n"},
		{"a=\\u5E97\n", Edit{Op: Set, Key: "a", Value: "中"}, "a=\\u4E2D\n"},
		{"a=\\u5E97\n", Edit{Op: Copy, Key: "plain"}, "a=\\u5E97\nplain=\\u4E2D\n"},
		{"# 店\na=1\n", Edit{Op: Set, Key: "a", Value: "中"}, "# 店\na=\\u4E2D\n"},
		{"a=1\n", Edit{Op: Copy, Key: "plain"}, "a=1\nplain: 中\n"},
	} {
		b := &Batch{Edits: []Edit{c.edit}, Source: properties("plain: 中\nescaped: \\u4e2d")}
		if got, err := b.Compute(t.Context(), properties(c.target)); err != nil || got.Text != c.want {
			t.Errorf("%v in %q: got %q, %v; want %q", c.edit, c.target, got.Text, err, c.want)
		}
	}
}

func TestSmallEditsDoNotGrowTooMuch(t *testing.T) {
	seal := func(string) (string, error) { return "SEALED(v1." + strings.Repeat("x", 900) + ")", nil } // for the longest name
	for text, edits := range map[string][]Edit{
		"password: 1":  {{Op: Add, Key: "token", Value: "next"}},
		"a: 1\nb: 1\n": {{Op: Set, Key: "a", Value: "x", IsSealed: true}, {Op: Set, Key: "b", Value: "y", IsSealed: true}},
	} {
		b := &Batch{Edits: edits, Seal: seal}
		if got, err := b.Compute(t.Context(), yaml(text)); err != nil || int64(len(got.Text)) > b.Size(yaml(text)) {
			t.Errorf("%q: got %d bytes and %v", text, len(got.Text), err)
		}
	}
}

// sender is a client of a budget.
type sender string

func (s sender) BeginLargeWork() string { return string(s) }
func (sender) Client() budget.Client    { return budget.Client{} }

func TestComputeTakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limited := budget.New(budget.Limits{Work: 1 << 20})
		b := &Batch{Source: yaml("c: ${d}\nd: 1"), Edits: []Edit{
			{Op: Set, Key: "a", Value: "2"}, {Op: Delete, Key: "b"}, {Op: Copy, Key: "c"}, {Op: Add, Key: "e", Value: "3"},
		}}
		served := make(chan error, len(b.Edits))
		b.Progress = func(int) {
			go func() {
				served <- budget.Compute(new(limited.NewRequest(t.Context(), sender("other"))), budget.Long, func() error { return nil })
			}()
			time.Sleep(15 * time.Second) // two edits take longer than a request waits
		}
		got, err := b.Compute(new(limited.NewRequest(t.Context(), sender("editor"))), yaml("\ufeffa: 1\r\nb: 1\r\n"))
		if want := "\ufeffa: 2\r\nc: ${d}\r\ne: 3\r\n"; err != nil || got.Text != want || len(got.Changed) != len(b.Edits) || len(got.LeftBehind) != 1 {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		for range b.Edits {
			if err := <-served; err != nil {
				t.Errorf("another request: %v", err)
			}
		}
	})
}

func TestApplyEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := 0
	b := &Batch{Edits: []Edit{{Op: Set, Key: "a", Value: "2"}, {Op: Set, Key: "b", Value: "2"}}, Progress: func(n int) {
		done = n
		cancel()
	}}
	if _, err := b.Apply(ctx, yaml("a: 1\nb: 1")); !errors.Is(err, context.Canceled) || done != 1 {
		t.Errorf("got %v after %d edits, want a cancellation after the first", err, done)
	}
}

func TestComputeLimitsGrowth(t *testing.T) {
	source := "v: &v " + strings.Repeat("x", 200_000) + "\n"
	copies, values := new(Batch), new(Batch)
	for i := range 20 {
		source += fmt.Sprintf("k%d: *v\n", i)
		copies.Edits = append(copies.Edits, Edit{Op: Copy, Key: fmt.Sprint("k", i)})
		values.Edits = append(values.Edits, Edit{Op: Add, Key: fmt.Sprint(i, strings.Repeat("k.", 40), "k"), Value: strings.Repeat("é,", 100)})
	}
	copies.Source = yaml(source)
	if _, err := copies.Compute(t.Context(), yaml("a: 1")); !strings.Contains(fmt.Sprint(err), "grow too much") {
		t.Errorf("copies of one long alias: got %v, want a refusal", err)
	}
	for _, target := range []Content{yaml("a:\n    b: 1"), {DataID: "a.properties", Text: "a=1"}} {
		if _, err := (&Batch{Edits: values.Edits}).Compute(t.Context(), target); err != nil {
			t.Errorf("deep keys with long values in %s: %v", target.DataID, err)
		}
	}
}

var errConflict = errors.New("conflict")

func isConflict(err error) bool { return errors.Is(err, errConflict) }

func TestRepeatKeepsConcurrentEdits(t *testing.T) {
	const first = "a: 1\nb: 1\nr:\n- {id: x, uri: u}\n- {id: y, uri: u}\n"
	for _, c := range []struct {
		name      string
		edit      Edit
		from, to  string // what somebody else replaces
		isRefused bool
	}{
		{"another key", Edit{Op: Set, Key: "a", Value: "2"}, "b: 1", "b: 2", false},
		{"moved lines", Edit{Op: Delete, Key: "b"}, "a: 1", "# note\nz: 1\na: 1", false},
		{"another item", Edit{Op: Set, Key: "r[1].uri", Value: "v"}, "x, uri: u", "x, uri: w", false},
		{"the key", Edit{Op: Set, Key: "a", Value: "2"}, "a: 1", "a: 3", true},
		{"the key, to the same value", Edit{Op: Set, Key: "a", Value: "2"}, "a: 1", "a: 2", true},
		{"a key that is to go", Edit{Op: Delete, Key: "a"}, "a: 1", "a: 3", true},
		{"a deletion", Edit{Op: Add, Key: "a", Value: "2"}, "a: 1\n", "", true},
		{"an addition", Edit{Op: Add, Key: "max-size", Value: "2"}, "a: 1", "a: 1\nmaxSize: 3", true},
		{"an item that moves", Edit{Op: Set, Key: "r[1].uri", Value: "v"}, "r:\n", "r:\n- {id: w, uri: u}\n", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := &Batch{Edits: []Edit{c.edit}}
			versions := []string{first, strings.Replace(first, c.from, c.to, 1)}
			err := Repeat(t.Context(), isConflict, func() error {
				_, err := b.Apply(t.Context(), yaml(versions[0]))
				versions = versions[1:]
				if err == nil && len(versions) > 0 {
					return errConflict
				}
				return err
			})
			changed, refused := errors.AsType[*ChangedError](err)
			if refused != c.isRefused || refused && !isConflict(changed.Conflict) || !refused && err != nil {
				t.Errorf("%s: got %v, want a refusal: %t", c.name, err, c.isRefused)
			}
		})
	}
}

func TestRepeatEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		err := Repeat(t.Context(), isConflict, func() error { return errConflict })
		if took := time.Since(start); !isConflict(err) || took < patience || took > patience+pauses.Max {
			t.Errorf("endless conflicts: got %v after %v, want the conflict after %v", err, took, patience)
		}
		attempts := 0
		err = Repeat(t.Context(), isConflict, func() error {
			attempts++
			return context.DeadlineExceeded
		})
		if attempts != 1 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a timeout: got %v after %d attempts, want 1 attempt", err, attempts)
		}
	})
}

func TestRepeatAllowsForSlowAttempts(t *testing.T) {
	for each, want := range map[time.Duration]int{2 * time.Second: minAttempts, maxPatience / 2: 2} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			err := Repeat(t.Context(), isConflict, func() error {
				attempts++
				time.Sleep(each)
				return errConflict
			})
			if attempts != want || !isConflict(err) {
				t.Errorf("attempts of %v: got %v after %d, want a conflict after %d", each, err, attempts, want)
			}
		})
	}
}
