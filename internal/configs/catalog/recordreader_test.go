package catalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

// FuzzRecordReader checks that the reader gives the records and the errors of a [json.Decoder].
func FuzzRecordReader(f *testing.F) {
	for _, content := range []string{
		`""`, `"`, `"plain"`, `"a\r\n\t\"\\n"`, `"a\nb\"\\\/\b\f\r\t\u0000"`, `"商😀"`, `"\ud83d\ude00"`, `"\ud83d"`,
		`"\ud83d\u0041"`, `"\ude00\ud83d\ude00"`, `"\uD83D\uD83D\uDE00"`,
		`"a\\"`, `"a\\\""`, `"\",\"content\":\""`, "\"raw\ttab\"", "\"\xff\"", "\"raw\nline\"",
		`"\x41"`, `"\u12"`, `"\'"`, `"open`, `"a\"`, `null`, `1`, `["a"]`, ` "a"`, `"a" `,
		`"a","content":"b"`, `"a","Content":"b"`, `"a"},"version":{"content":"b"`, `"a"},"Version":null,"x":{"content":"b"`, `"a"}}{"version":{"content":"b"`,
	} {
		f.Add(`{"version":{"id":1,"content":` + content + "}}\n" + EmptyBackup)
		f.Add(`{"version":{"content":"first"},"other":{"id":1,"content":` + content + "}}\n")
	}
	for _, text := range []string{
		"", "\n\n", "null\n", "1\n", "{\n\"version\":\n{\"content\":\"a\"}}\n", `{"version":{"content":"a"}}`, `{"version":{"content":"a"}`,
		`{"version":{,"content":"a"}}` + "\n", `{"version":{"id":"x","content":"a"}}` + "\n", `{"version":{"Content":"a","content":"b"}}` + "\n",
		`{"version":{"id":1},"x":{"content":"a"}}` + "\n", `{"version":{"id":1},"version":{"cont\u0065nt":"a"}}` + "\n", `[{"version":{"content":"a"}}` + "\n",
		` {"version":{"content":"a"}}` + "\r\n", `{"x":1}{"version":{"content":"a"}}` + "\n",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		reader, decoder := newRecordReader(strings.NewReader(text)), json.NewDecoder(strings.NewReader(text))
		for {
			var got, want record
			err, wantErr := reader.read(&got), decoder.Decode(&want)
			if fmt.Sprint(err) != fmt.Sprint(wantErr) || err == nil && !reflect.DeepEqual(got, want) {
				t.Fatalf("%q: got %+v with error %v, want %+v with %v", text, got.Version, err, want.Version, wantErr)
			}
			if err != nil {
				return
			}
		}
	})
}

// snapshotOf returns the snapshot of a catalog with contents.
func snapshotOf(t testing.TB, contents ...string) string {
	c := New()
	w := &Write{At: 1.7e12}
	for i, content := range contents {
		w.Changes = append(w.Changes, Change{Key: named(fmt.Sprint("application-", i)), Content: content})
	}
	c.Apply(encode(t, w))
	return snapshot(t, c)
}

func TestWrittenRecordsNeedNoStreamDecoder(t *testing.T) {
	contents := []string{"a", "a: \"b\"\n", `,"content":"`, "商😀\u2028\x00<\\", strings.Repeat("a\n", contentPiece)}
	reader := newRecordReader(strings.NewReader(snapshotOf(t, contents...)))
	var got []string
	for {
		var r record
		if err := reader.read(&r); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		if r.Version != nil {
			got = append(got, r.Version.Content)
		}
	}
	if !reflect.DeepEqual(got, contents) || reader.rest != nil {
		t.Errorf("got %.40q, want %.40q; the stream decoder was used: %t", got, contents, reader.rest != nil)
	}
}

func TestContentsAreAllocatedOnce(t *testing.T) {
	content := strings.Repeat("商: \"a\\b\"\r\n\t", 1000)
	text := snapshotOf(t, slices.Repeat([]string{content}, 500)...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := New().Restore(strings.NewReader(text))
	runtime.ReadMemStats(&after)
	if got, most := after.TotalAlloc-before.TotalAlloc, uint64(2*500*len(content)); err != nil || got > most {
		t.Errorf("allocated %d bytes with error %v, want at most %d", got, err, most)
	}
}

func TestRestoreReportsAFailedRead(t *testing.T) {
	text := snapshotOf(t, "a")
	failure := errors.New("the disk has failed")
	for size := range len(text) + 1 {
		if _, err := New().Restore(io.MultiReader(strings.NewReader(text[:size]), iotest.ErrReader(failure))); !errors.Is(err, failure) {
			t.Fatalf("after %d bytes: got %v, want %v", size, err, failure)
		}
	}
}

func BenchmarkRestoreContents(b *testing.B) {
	contents := make([]string, 1000)
	for i := range contents {
		contents[i] = strings.Repeat(fmt.Sprintf("pool%d:\n  timeout: \"30s\"\n", i), 160)
	}
	text := snapshotOf(b, contents...)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if _, err := New().Restore(strings.NewReader(text)); err != nil {
			b.Fatal(err)
		}
	}
}
