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

// Each field gets each value in turn, so a new field that encodeUsualWrite leaves out fails this test.
func TestUsualWritesAreEncodedLikeJSON(t *testing.T) {
	full := usualWrites()[2]
	full.Changes = full.Changes[:1]
	for _, w := range []*Write{{Changes: []Change{{}}}, full} {
		if _, ok := encodeUsualWrite(RevisedWrite, w); !ok {
			t.Errorf("%s is not a usual write", headerOf(t, w))
		}
		varyFields(t, reflect.ValueOf(w).Elem(), func() {
			got, ok := encodeUsualWrite(RevisedWrite, w)
			if !ok {
				return
			}
			content := w.Changes[0].Content
			want, err := json.Marshal(header[*Write]{Name: RevisedWrite, Body: w, Sizes: []int{len(content)}})
			if err != nil || string(got) != string(want)+"\n"+content {
				t.Errorf("got  %s\nwant %s (%v)", got, want, err)
			}
		})
	}
}

// varyFields calls check with several values in each field below v, and restores the field.
func varyFields(t *testing.T, v reflect.Value, check func()) {
	var values []any
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[netip.Addr]():
		values = []any{netip.MustParseAddr("::ffff:10.0.0.1"), netip.MustParseAddr(`fe80::1%"`)}
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			varyFields(t, field, check)
		}
		return
	case kind == reflect.String:
		values = []any{"a{", "订单\x7f", `"`, `\`, "<", ">", "&", "\n", "\u2028", "\u2029", "\xff", "\ufffd"}
	case kind == reflect.Bool:
		values = []any{true}
	case v.CanInt():
		values = []any{7, -1}
	case kind == reflect.Pointer && v.IsNil():
		values = []any{reflect.New(v.Type().Elem()).Interface()}
	case kind == reflect.Pointer:
		varyFields(t, v.Elem(), check)
	case kind == reflect.Slice:
		for i := range v.Len() {
			varyFields(t, v.Index(i), check)
		}
		values = []any{reflect.MakeSlice(v.Type(), v.Len()+1, v.Len()+1).Interface()}
	default:
		t.Fatalf("no values for a field of type %s", v.Type())
	}
	defer v.Set(reflect.ValueOf(v.Interface()))
	v.SetZero()
	check()
	for _, value := range values {
		v.Set(reflect.ValueOf(value).Convert(v.Type()))
		check()
	}
}
