package recovery

import (
	"bytes"
	"reflect"
	"testing"
)

// A snapshot that is cut off is never taken as complete, and something can be salvaged from any file.
func FuzzSalvage(f *testing.F) {
	const line = `{"instance":{"ns":"public","group":"DEFAULT_GROUP","service":"orders","owner":{"kind":0},"healthy":true,` +
		`"instance":{"ip":"10.0.0.1","cluster":"DEFAULT","weight":1,"port":1,"healthy":true,"enabled":true,"ephemeral":true}}}` + "\n"
	f.Add(line, uint(0))
	f.Add(line+line[:50], uint(200))
	f.Add("", uint(20))
	f.Fuzz(func(t *testing.T, body string, length uint) {
		file := stream(t, snapshotKind.Name, snapshotKind.Version, body)
		cut := file[:length%uint(len(file))]
		if _, err := decode(bytes.NewReader(cut)); err == nil {
			t.Fatalf("%d of %d bytes were taken as a whole snapshot", len(cut), len(file))
		}
		if saved := salvage(bytes.NewReader(cut)); saved.instances == nil {
			t.Fatal("a salvaged snapshot has no list of instances")
		}
		whole, err := decode(bytes.NewReader(file))
		if err != nil || !bytes.HasSuffix([]byte(body), []byte("\n")) {
			return
		}
		if saved := salvage(bytes.NewReader(file)); !reflect.DeepEqual(saved.instances, whole.instances) {
			t.Fatalf("salvaged %+v from a sound file with %+v", saved.instances, whole.instances)
		}
	})
}
