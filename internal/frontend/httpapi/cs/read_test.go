package cs

import (
	"compress/gzip"
	"io"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Each generation gets its own answer in compressed form, and that of the current version.
func TestCompressedReads(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection drops the shared answers
	r := newRig(t, false)
	reads := []string{getV1, "GET /v2/cs/config?group=G&dataId=a", "GET /v3/client/cs/config?groupName=G&dataId=a"}
	var version *catalog.Version
	for _, line := range []string{"first=\"1\"\n", "second=2\n"} {
		version = r.publish("/G/a", strings.Repeat(line, 2000))
		for _, read := range append(reads, reads...) {
			want := r.ask(200, read, "")
			if got := gunzip(t, r.with("Accept-Encoding", "gzip").ask(200, read, "")); got != want {
				t.Errorf("%s: got %.100q, want %.100q", read, got, want)
			}
		}
	}
	if shared := version.Encoded("gzip text ", func() []byte { return nil }); len(shared) == 0 {
		t.Error("the compressed answer is not kept for other readers")
	}
}

func gunzip(t *testing.T, compressed string) string {
	t.Helper()
	z, err := gzip.NewReader(strings.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	plain, err := io.ReadAll(z)
	if err != nil {
		t.Fatal(err)
	}
	return string(plain)
}
