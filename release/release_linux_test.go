package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

const version = "v0.2.0-test.1"

var install = flag.Bool("install", false, "compile, install and start a release")

// TestRelease builds a release for this machine, installs what it made and starts it.
func TestRelease(t *testing.T) {
	if !*install {
		t.Skip("make release-test runs this test")
	}
	build := func() string { return buildRelease(t, "VERSION="+version, "PLATFORMS=linux/"+runtime.GOARCH) }
	dist := build()
	t.Run("the same commit gives the same bytes", func(t *testing.T) { compareFolders(t, dist, build()) })
	t.Run("checksums", func(t *testing.T) { verifyChecksums(t, dist) })
	t.Run("SBOM", func(t *testing.T) { verifySBOM(t, dist) })
	t.Run("archive", func(t *testing.T) {
		folder := t.TempDir()
		unpackGz(t, one(t, dist, "*.tar.gz"), folder)
		program := one(t, folder, "*/rollcall")
		content, err := os.ReadFile(program)
		if err != nil {
			t.Fatal(err)
		}
		if here, err := filepath.Abs(".."); err != nil || bytes.Contains(content, []byte(here+"/")) {
			t.Errorf("the program contains the path of the repository, %s, so it differs from machine to machine", here)
		}
		s := start(t, command{path: program, args: []string{"serve", "--data-dir", filepath.Join(folder, "data")}})
		s.stop(t)
	})
	t.Run("image", func(t *testing.T) { tryImage(t, one(t, dist, "*_image.tar")) })
	t.Run("deb", func(t *testing.T) { tryDeb(t, one(t, dist, "*.deb")) })
	t.Run("rpm", func(t *testing.T) { tryRPM(t, one(t, dist, "*.rpm")) })
}

// buildRelease runs the script of `make release` with further environment variables, and returns the folder of the files.
func buildRelease(t *testing.T, env ...string) string {
	t.Helper()
	tooltest.Path(t, "../bin/_tools/bin/goreleaser")
	dist := filepath.Join(t.TempDir(), "dist")
	shell(t, `exec env "$@"`, append(env, "../scripts/release.sh", dist)...)
	return dist
}

// one returns the only file that matches a pattern.
func one(t *testing.T, folder, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(folder, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s: found %q, want one file (%v)", pattern, found, err)
	}
	return found[0]
}

func compareFolders(t *testing.T, a, b string) {
	first, err := readFolder(a)
	if err != nil {
		t.Fatal(err)
	}
	second, err := readFolder(b)
	if err != nil {
		t.Fatal(err)
	}
	if len(first) != len(second) || len(first) == 0 {
		t.Fatalf("%d and %d files", len(first), len(second))
	}
	for i := range first {
		if first[i].path != second[i].path || !bytes.Equal(first[i].content, second[i].content) {
			t.Errorf("%s differs from %s of the second build", first[i].path, second[i].path)
		}
	}
}

func verifyChecksums(t *testing.T, dist string) {
	files, err := readFolder(dist)
	if err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile(filepath.Join(dist, "SHA256SUMS"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if line := fmt.Sprintf("%x  %s\n", sha256.Sum256(f.content), f.path); f.path != "SHA256SUMS" && !strings.Contains(string(sums), line) {
			t.Errorf("no line %s in\n%s", line, sums)
		}
	}
}

func verifySBOM(t *testing.T, dist string) {
	text, err := os.ReadFile(one(t, dist, "*_sbom.cdx.json"))
	if err != nil {
		t.Fatal(err)
	}
	var bom struct {
		BOMFormat  string
		Components []struct {
			Name, Version, PURL string
			Licenses            []any
		}
	}
	if err := json.Unmarshal(text, &bom); err != nil {
		t.Fatal(err)
	}
	if bom.BOMFormat != "CycloneDX" || len(bom.Components) < 20 {
		t.Errorf("format %s with %d libraries, want CycloneDX with all libraries", bom.BOMFormat, len(bom.Components))
	}
	for _, c := range bom.Components {
		if c.Version == "" || c.PURL == "" || len(c.Licenses) == 0 {
			t.Errorf("%s lacks its version, address or licence: %+v", c.Name, c)
		}
	}
}

// tryImage unpacks the file system of the image and starts what it would start, with the
// image's settings, in that file system. The latter needs root.
func tryImage(t *testing.T, archive string) {
	folder := t.TempDir()
	unpack(t, open(t, archive), folder)
	index, err := layout.ImageIndexFromPath(folder)
	if err != nil {
		t.Fatal(err)
	}
	manifest, err := index.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	if index, err = index.ImageIndex(manifest.Manifests[0].Digest); err != nil {
		t.Fatal(err)
	}
	if manifest, err = index.IndexManifest(); err != nil {
		t.Fatal(err)
	}
	image, err := index.Image(manifest.Manifests[0].Digest)
	if err != nil {
		t.Fatal(err)
	}
	config, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	root := filepath.Join(t.TempDir(), "root")
	content := mutate.Extract(image)
	defer content.Close()
	unpack(t, content, root)
	roots, err := os.ReadFile(filepath.Join(root, "etc/ssl/certs/ca-certificates.crt"))
	if n := bytes.Count(roots, []byte("BEGIN CERTIFICATE")); n < 50 || !x509.NewCertPool().AppendCertsFromPEM(roots) {
		t.Errorf("the image has %d certificate authorities (%v)", n, err)
	}
	c := command{path: config.Config.Entrypoint[0], args: config.Config.Cmd, env: config.Config.Env}
	if os.Getuid() == 0 {
		c.root, c.user = root, imageUser
	} else {
		c.path = root + c.path
		c.env = append(c.env, "ROLLCALL_DATA_DIR="+root+imageData)
	}
	s := start(t, c)
	s.stop(t)
	if _, err := os.Stat(filepath.Join(root, imageData, "format.json")); err != nil {
		t.Errorf("the server did not use the volume: %v", err)
	}
}

func open(t *testing.T, path string) io.Reader {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func unpackGz(t *testing.T, path, folder string) {
	t.Helper()
	content, err := gzip.NewReader(open(t, path))
	if err != nil {
		t.Fatal(err)
	}
	unpack(t, content, folder)
}

// unpack writes the files of a tar archive, with their owners if the test runs as root.
func unpack(t *testing.T, content io.Reader, folder string) {
	t.Helper()
	for archive := tar.NewReader(content); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(folder, filepath.FromSlash(header.Name))
		if header.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o755)
		} else if err = os.MkdirAll(filepath.Dir(path), 0o755); err == nil {
			var text []byte
			if text, err = io.ReadAll(archive); err == nil {
				err = os.WriteFile(path, text, 0o644)
			}
		}
		if err == nil && os.Getuid() == 0 {
			err = os.Chown(path, header.Uid, header.Gid)
		}
		if err == nil {
			err = os.Chmod(path, header.FileInfo().Mode())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
