package httpmode

import (
	"fmt"
	"testing"
)

// A copy is neither registered over a client's instance nor deregistered in its place.
func TestCopyLeavesClientAlone(t *testing.T) {
	for name, c := range map[string]struct {
		port              int
		cluster, metadata string // of the instance that the server lists
		isCopy            bool
		changes           int // registrations, and also deregistrations
	}{
		"client":               {1, "DEFAULT", `{}`, true, 0},
		"client with metadata": {1, "DEFAULT", `{"zone":"a"}`, true, 0},
		"unnamed cluster":      {1, "", `{}`, true, 0},
		"the copy itself":      {1, "DEFAULT", `{"a":"1","rollcall.mirrored-from":"old","z":"1"}`, true, 1},
		"other port":           {2, "DEFAULT", `{}`, true, 1},
		"other cluster":        {1, "east", `{}`, true, 1},
		"no copy":              {1, "DEFAULT", `{}`, false, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{first}, nil, func(t *testing.T, w *world) {
				f := w.fakes[first]
				i := instance(1)
				f.set(func(f *fake) {
					f.list = fmt.Sprintf(`{"name":"DEFAULT_GROUP@@orders","lastRefTime":1,"hosts":[{"ip":%q,"port":%d,"clusterName":%q,"metadata":%s}]}`,
						i.IP, c.port, c.cluster, c.metadata)
				})
				if c.isCopy {
					i.Metadata = map[string]string{mirroredFrom: "old"}
				}
				publish(t, w, i)
				publish(t, w)
				for _, line := range []string{"POST /v1/ns/instance", "DELETE /v1/ns/instance"} {
					if n := len(f.of(line)); n != c.changes {
						t.Errorf("%d requests %s, want %d", n, line, c.changes)
					}
				}
			})
		})
	}
}
