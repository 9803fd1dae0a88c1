package keyedit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func yaml(text string) Content { return Content{DataID: "a.yaml", Text: text} }

func TestApply(t *testing.T) {
	const target = "a: 1\nb: ${a}\nl: [x]\n"
	for _, c := range []struct {
		edits                  []Edit
		want, message, refusal string
	}{
		{
			edits: []Edit{{Set, "a", "1"}, {Copy, "c.d", ""}, {Add, "e", "2"}, {Delete, "b", ""}, {Set, "l[0]", "z"}},
			want:  "a: 1\nl: [z]\nc:\n  d: 3\ne: 2\n", message: "set e, l[0]; deleted b; copied c.d from test",
		},
		{edits: []Edit{{Delete, "a", ""}, {Delete, "b", ""}}, want: "l: [x]\n", message: "deleted a, b"},
		{edits: []Edit{{Delete, "a", ""}, {Set, "b", "2"}}, want: "b: 2\nl: [x]\n", message: "set b; deleted a"},
		{edits: []Edit{{Delete, "a", ""}}, refusal: `used by the key "b"`},
		{edits: []Edit{{Delete, "l", ""}, {Add, "m", "${l[0]}"}}, refusal: `used by the key "m"`},
		{edits: []Edit{{Delete, "b", ""}, {Set, "l", "1"}}, refusal: `"l" in line 3 is a list`}, // the line of the stored content
	} {
		b := &Batch{Edits: c.edits, Source: yaml("c: {d: 3}")}
		got, changed, err := b.Compute(t.Context(), yaml(target))
		if _, refused := errors.AsType[*Refusal](err); refused != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%v: got the error %v, want %q", c.edits, err, c.refusal)
		}
		if message := Describe(changed, "test"); got != c.want || message != c.message {
			t.Errorf("%v: got %q and the message %q, want %q and %q", c.edits, got, message, c.want, c.message)
		}
	}
}

func TestApplyEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := 0
	b := &Batch{Edits: []Edit{{Set, "a", "2"}, {Set, "b", "2"}}, Progress: func(n int) {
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
		copies.Edits = append(copies.Edits, Edit{Copy, fmt.Sprint("k", i), ""})
		values.Edits = append(values.Edits, Edit{Add, fmt.Sprint(i, strings.Repeat("k.", 40), "k"), strings.Repeat("é,", 100)})
	}
	copies.Source = yaml(source)
	if _, _, err := copies.Compute(t.Context(), yaml("a: 1")); !strings.Contains(fmt.Sprint(err), "grow too much") {
		t.Errorf("copies of one long alias: got %v, want a refusal", err)
	}
	for _, target := range []Content{yaml("a:\n    b: 1"), {DataID: "a.properties", Text: "a=1"}} {
		if _, _, err := (&Batch{Edits: values.Edits}).Compute(t.Context(), target); err != nil {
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
		{"another key", Edit{Set, "a", "2"}, "b: 1", "b: 2", false},
		{"moved lines", Edit{Delete, "b", ""}, "a: 1", "# note\nz: 1\na: 1", false},
		{"another item", Edit{Set, "r[1].uri", "v"}, "x, uri: u", "x, uri: w", false},
		{"the key", Edit{Set, "a", "2"}, "a: 1", "a: 3", true},
		{"the key, to the same value", Edit{Set, "a", "2"}, "a: 1", "a: 2", true},
		{"a key that is to go", Edit{Delete, "a", ""}, "a: 1", "a: 3", true},
		{"a deletion", Edit{Add, "a", "2"}, "a: 1\n", "", true},
		{"an addition", Edit{Add, "max-size", "2"}, "a: 1", "a: 1\nmaxSize: 3", true},
		{"an item that moves", Edit{Set, "r[1].uri", "v"}, "r:\n", "r:\n- {id: w, uri: u}\n", true},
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
