package registry

import "testing"

const dubboMetadata = `{"dubbo.metadata.storage-type":"local","dubbo.endpoints":"[{\"port\":20880,\"protocol\":\"dubbo\"}]"}`

var plainTexts = []string{
	`{}`, ` { } `, `{"a":"1"}`, `{"b":"2","a":"1"}`, ` { "b" : "2" , "a" : "1" } ` + "\n", `{"":""}`,
	`{"a":"ü中😀"}`, `{"b":"1","a":"2","c":"3","ab":"4"}`,
	dubboMetadata, `{"b":"\\","a":"\\\""}`, `{"a":"\"}"}`,
	`{"":"0","a":"1","b":"2"}`, `{"a":"1", "b":"2"}`, `{"a" :"1"}`, `{"a":"1"} `, `{"a":"1" }`,
	// Not plain: the general decoder handles or rejects these.
	`{"a":"1","a":"2"}`, `{"a":"x\n"}`, `{"a":1}`, `{"a":null}`, `{"a":{}}`, `{"a":"1"`, `{"a":"1"}x`, `{"a":"1",}`,
	`{"a" "1"}`, `{,}`, `[]`, `null`, ``, "{\"a\":\"\x00\"}", "{\"a\":\"\xff\"}", `a=1,b=2`, `{"a":"1"}{}`,
	`{"a":"\/"}`, `{"a":"\u0022"}`, `{"a":"\"}`, `{"a":"\`, `{"a\"":"1","a#":"2"}`,
}

func TestPlainMetadata(t *testing.T) {
	for _, text := range plainTexts {
		checkPlain(t, text)
	}
	if m, ok := parsePlainMetadata(` {"b":"2", "a":"1"} `); !ok || m != `{"a":"1","b":"2"}` {
		t.Errorf("got %q %v, want the sorted object", m, ok)
	}
}

// JSON within a value costs no more than other metadata, unless that value is read.
func TestMetadataWithJSONInside(t *testing.T) {
	var m Metadata
	var storage string
	allocations := testing.AllocsPerRun(10, func() {
		m, _ = ParseMetadata(dubboMetadata)
		storage, _ = m.Get("dubbo.metadata.storage-type")
	})
	if storage != "local" {
		t.Errorf("got the storage type %q", storage)
	}
	if got, _ := m.Get("dubbo.endpoints"); got != `[{"port":20880,"protocol":"dubbo"}]` {
		t.Errorf("got the endpoints %q", got)
	}
	if allocations > 1 {
		t.Errorf("got %v allocations, want 1", allocations)
	}
}

// checkPlain compares the fast decoder with the general one.
func checkPlain(t *testing.T, text string) {
	t.Helper()
	got, ok := parsePlainMetadata(text)
	isPlain := isPlainMetadata(text)
	if ok && isPlain != (text != "" && string(got) == text) {
		t.Errorf("%q: isPlainMetadata is %v, and its stored form is %q", text, isPlain, got)
	}
	if isPlain {
		got = Metadata(text)
	} else if !ok {
		return
	}
	want, ok := parseMetadataJSON(text)
	if !ok || got != NewMetadata(want) {
		t.Errorf("%q: got %q, want %q %v", text, got, NewMetadata(want), ok)
	}
}

func FuzzPlainMetadata(f *testing.F) {
	for _, text := range plainTexts {
		f.Add(text)
	}
	f.Fuzz(checkPlain)
}

func BenchmarkParseMetadata(b *testing.B) {
	const text = `{"version":"1.0","zone":"a","side":"provider"}`
	b.ReportAllocs()
	for b.Loop() {
		if _, err := ParseMetadata(text); err != nil {
			b.Fatal(err)
		}
	}
}
