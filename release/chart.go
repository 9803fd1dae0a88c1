package main

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

var chartVersions = regexp.MustCompile(`(?m)^version: .*\nappVersion: .*$`)

// writeChart packs the Helm chart with the version of the release. Unlike `helm package`, it gives the
// same bytes each time.
func (r *release) writeChart() error {
	charts := os.DirFS(filepath.Join(r.source, "deploy", "helm"))
	var files []file
	err := fs.WalkDir(charts, "rollcall", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(charts, path)
		if path == "rollcall/Chart.yaml" {
			content = chartVersions.ReplaceAllLiteral(content, []byte("version: "+r.number()+"\nappVersion: "+r.version))
		}
		if path == "rollcall/values.yaml" && r.imageRepository != "" {
			content = bytes.Replace(content, []byte("registry.example.com/rollcall"), []byte(r.imageRepository), 1)
		}
		files = append(files, file{path, content, 0o644})
		return err
	})
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := tarGz(&packed, files, r.time); err != nil {
		return err
	}
	return r.write("rollcall-"+r.number()+".tgz", packed.Bytes())
}
