package golden

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ReplayFrontEnd replays the recordings in a folder of testdata against one front-end without a server,
// for the tests of its package. It leaves out the cases that wait and those of except.txt. prepare may be nil.
func ReplayFrontEnd(t *testing.T, baseURL, dir string, prepare func(*Case)) {
	t.Helper()
	reasons, err := os.ReadFile(filepath.Join(dir, "..", "except.txt"))
	if err != nil {
		t.Fatal(err)
	}
	except := Exceptions(string(reasons))
	Replay(t, baseURL, os.DirFS(dir), Options{
		Only: func(c *Case) bool {
			_, differs := except[c.ID]
			return !differs && !c.slow() && !slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Background })
		},
		Prepare: func(c *Case) {
			if strings.HasPrefix(filepath.Base(dir), "config-") {
				readUploads(t, dir, c)
				allowKeptAttributes(c)
			}
			if prepare != nil {
				prepare(c)
			}
		},
	})
}

// allowKeptAttributes leaves out of the comparison what an update resets in Nacos and keeps here.
// The rest of these cases stands.
func allowKeptAttributes(c *Case) {
	_, name, _ := strings.Cut(c.ID, "-")
	if name != "attributes" && name != "history" {
		return
	}
	for i := 3; i < len(c.Steps); i++ { // the steps after the first update
		c.Steps[i].Ignore = append(c.Steps[i].Ignore, "type", "desc", "use", "effect", "schema", "c_desc", "c_use", "c_schema")
	}
}

func readUploads(t *testing.T, dir string, c *Case) {
	for _, s := range c.Steps {
		if s.Upload == nil || s.Upload.File == "" {
			continue
		}
		data, err := os.ReadFile(filepath.Join(dir, s.Upload.File))
		if err != nil {
			t.Fatal(err)
		}
		s.Upload.Text = string(data)
	}
}
