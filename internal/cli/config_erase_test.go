package cli

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestConfigErase(t *testing.T) {
	t.Parallel()
	const leak = "password: hush\n"
	w := newWorkplace(t)
	w.pipe("a: 1\n", "config publish db.yaml", exitOK)
	w.pipe(leak, "config publish db.yaml -m oops", exitOK)
	w.pipe(leak, "config publish SHOP/copy.yaml", exitOK)
	w.run("config erase db.yaml 2 --yes", exitFailed, "is being served")
	w.pipe("a: 3\n", "config publish db.yaml", exitOK)
	w.run("config erase db.yaml 2", exitFailed, "would be erased", "SHOP/copy.yaml 1 (being served)", "--accept 'erases prod/DEFAULT_GROUP/db.yaml@2'")
	w.run("config erase db.yaml 2 --yes --dry-run", exitOK, "would be erased")
	w.run("config erase db.yaml 2 9 --yes", exitFailed, "no version 9")
	w.wantContent("db.yaml 2", leak)

	w.run("config delete SHOP/copy.yaml", exitOK)
	for _, step := range []struct {
		line string
		code int
		text string
	}{
		{"config erase db.yaml 2 --yes -m leaked", exitOK, "oops"},
		{"config erase db.yaml 2", exitOK, "older backups"},
		{"config erase db.yaml 2 --yes", exitOK, "already erased"},
		{"config erase SHOP/copy.yaml 1 --yes --json", exitOK, "copy.yaml"},
		{"config get db.yaml 2", exitFailed, "erased"},
		{"config diff db.yaml", exitFailed, "erased"},
		{"config diff db.yaml 2", exitFailed, "erased"},
		{"config diff db.yaml 1 3", exitOK, "+a: 3"},
		{"config rollback db.yaml 2", exitFailed, "erased"},
		{"config rollback SHOP/copy.yaml", exitFailed, "erased"},
		{"config history db.yaml", exitOK, "erased"},
		{"config history db.yaml --json", exitOK, "oops"},
		{"config list --deleted --json", exitOK, "copy.yaml"},
		{"history --config db.yaml", exitOK, "leaked"},
		{"config rollback db.yaml 1", exitOK, "version 4"},
	} {
		got := w.run(step.line, step.code, step.text)
		if output := got.stdout + got.stderr; strings.Contains(output, "hush") || strings.Contains(output, catalog.Sum(leak).String()) {
			t.Errorf("%s shows the secret or its MD5:\n%s", step.line, output)
		}
	}
}

func TestErasedContentLeavesTheDataDirectory(t *testing.T) {
	t.Parallel()
	const leak, kept = "password: hush-hush", "pool: first-of-three"
	w := newWorkplace(t)
	for _, content := range []string{kept, leak, "pool: 3"} {
		w.pipe(content, "config publish db.yaml", exitOK)
	}
	dir := os.DirFS(w.server.DataDir())
	isInAFile := func(content string) (found bool) {
		_ = fs.WalkDir(dir, ".", func(path string, _ fs.DirEntry, _ error) error {
			data, _ := fs.ReadFile(dir, path) // it may be a folder, or deleted meanwhile
			found = found || bytes.Contains(data, []byte(content))
			return nil
		})
		return found
	}
	if !isInAFile(leak) {
		t.Fatal("no file has the content before the erasure")
	}
	w.run("config erase db.yaml 2 --yes", exitOK)
	waittest.Until(t, "the files have lost only the erased content", func() bool { return !isInAFile(leak) && isInAFile(kept) })
	w.wantContent("db.yaml 1", kept)
}

func TestErasedConfigurationPromisesNoRollback(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("leaked", "config publish a", exitOK)
	w.run("config delete a", exitOK)
	w.run("config get a", exitFailed, "a rollback brings it back")
	w.run("config erase a 1 --accept erases", exitOK)
	w.run("config get a", exitFailed, "deleted with version 2, and its content has been erased")
}
