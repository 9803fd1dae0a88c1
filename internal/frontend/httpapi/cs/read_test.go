package cs

import (
	"strings"
	"testing"
)

// Java 1.3.2 announces gzip, and would take a compressed answer for the content.
func TestReadsAreNotCompressed(t *testing.T) {
	r := newRig(t, false)
	r.publish("/G/a", strings.Repeat("key=value\n", 2000))
	for _, read := range []string{getV1, "GET /v2/cs/config?group=G&dataId=a", "GET /v3/client/cs/config?groupName=G&dataId=a"} {
		want := r.ask(200, read, "")
		if got := r.with("Accept-Encoding", "gzip").ask(200, read, ""); got != want || len(got) < 20_000 {
			t.Errorf("%s: got %.100q, want %.100q", read, got, want)
		}
	}
}
