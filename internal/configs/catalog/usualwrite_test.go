package catalog

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"reflect"
	"testing"
)

func headerOf(tb testing.TB, w *Write) []byte {
	tb.Helper()
	line, _, _ := bytes.Cut(encode(tb, w), []byte("\n"))
	return line
}

// usualWrites returns writes that together have all members that decodeUsualWrite knows.
func usualWrites() []*Write {
	publish := Change{Key: named("a.yaml"), Content: "a: 1"}
	patch := Patch{Type: new("yaml"), App: new("shop"), Description: new("订单"), Tags: new("a,b"), Use: new(""), Effect: new("e"), Schema: new("s")}
	return []*Write{
		{At: 1, Changes: []Change{publish}, Legacy: true},
		{At: 1e12, Author: Author{From: netip.MustParseAddr("::1"), API: "grpc"}, Limits: Limits{Versions: 100}, Changes: []Change{publish}},
		{
			Author:  Author{User: "ann", Stated: "bob", From: netip.MustParseAddr("10.0.0.1"), API: "http-v1", Source: "git"},
			Message: "why", Limits: Limits{Configs: 1, Bytes: 2, Versions: 3},
			Changes: []Change{{Key: Key{"dev", "G", "b"}, Content: "b", DataKey: "key", Patch: patch, IfMD5: "0cc1"}, {Action: Delete, Key: named("c")}},
		},
	}
}

func TestUsualWritesNeedNoGeneralDecoder(t *testing.T) {
	for _, w := range usualWrites() {
		if _, _, ok := decodeUsualWrite(headerOf(t, w)); !ok {
			t.Errorf("%s was not read", headerOf(t, w))
		}
		if got, err := decode(encode(t, w)); err != nil || !reflect.DeepEqual(got, w) {
			t.Errorf("decoded %+v (%v), want %+v", got, err, w)
		}
	}
}

func FuzzUsualWrite(f *testing.F) {
	for _, w := range usualWrites() {
		f.Add(headerOf(f, w))
	}
	f.Add(headerOf(f, &Write{Message: "a\n<b>", Adopt: true, Changes: []Change{{Gray: &Rule{Tag: "t"}}}}))
	f.Fuzz(compareWithJSON)
}

func TestChangedUsualWritesAreReadLikeJSON(t *testing.T) {
	for _, w := range usualWrites() {
		line := headerOf(t, w)
		for i := range line {
			compareWithJSON(t, line[:i])
			for _, other := range []string{"", "0", "-", "A", " ", "\t", "\xff", `\`, `"`, ",", "{", "}", "]", "99999999999999999999"} {
				compareWithJSON(t, bytes.Join([][]byte{line[:i], line[i+1:]}, []byte(other)))
				compareWithJSON(t, bytes.Join([][]byte{line[:i], line[i:]}, []byte(other)))
			}
		}
	}
}

// compareWithJSON checks that decodeUsualWrite either declines a line or agrees with encoding/json.
func compareWithJSON(t *testing.T, line []byte) {
	w, sizes, ok := decodeUsualWrite(line)
	if !ok {
		return
	}
	var want header[Write]
	if err := json.Unmarshal(line, &want); err != nil || !reflect.DeepEqual(*w, want.Body) || !reflect.DeepEqual(sizes, want.Sizes) {
		t.Fatalf("%q: got %+v and %v, want %+v (%v)", line, w, sizes, want, err)
	}
}
