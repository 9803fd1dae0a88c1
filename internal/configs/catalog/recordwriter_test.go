package catalog

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func TestLargeContentsAreWrittenInPieces(t *testing.T) {
	fields := reflect.TypeFor[versionRecord]()
	if last := fields.Field(fields.NumField() - 1); last.Name != "Content" {
		t.Fatalf("the last field of a version is %s, but recordWriter needs Content there", last.Name)
	}
	for shift := range 16 {
		content := strings.Repeat("x", shift) + strings.Repeat("商\"\n😀<\u2028\\", contentPiece/7)
		r := record{Version: &versionRecord{ID: 1, Message: "why", Content: content}}
		var want, got bytes.Buffer
		encoder := json.NewEncoder(&want)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(r); err != nil {
			t.Fatal(err)
		}
		rw := newRecordWriter(&got)
		rw.write(r)
		if rw.err != nil || !bytes.Equal(got.Bytes(), want.Bytes()) {
			t.Fatalf("shifted by %d: wrote %d bytes that differ from the %d of the encoder: %v", shift, got.Len(), want.Len(), rw.err)
		}
		if rw.buffer.Cap() > 4*contentPiece {
			t.Errorf("the buffer has grown to %d bytes", rw.buffer.Cap())
		}
	}
}
