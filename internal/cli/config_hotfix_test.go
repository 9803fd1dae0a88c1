package cli

import (
	"archive/zip"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestApplyUndoesNoHotfix(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	const apply = "config apply --source g @git"
	w.pipe("by: hand\n", "config publish other.yaml", exitOK)
	w.pipe("size: 1\n", "config publish unowned.yaml", exitOK)
	w.write("git/DEFAULT_GROUP/o.yaml", "pool: 1\n")
	w.write("git/DEFAULT_GROUP/other.yaml", "a: 1\n")
	w.write("git/DEFAULT_GROUP/unowned.yaml", "size: 1\n")
	w.run(apply, exitOK, "1 created, 1 updated, 1 unchanged") // a first apply replaces what it finds

	w.pipe("pool: 99\n", "config publish o.yaml", exitOK, "fails until the file has this change")
	w.write("git/DEFAULT_GROUP/other.yaml", "a: 2\n")
	w.run(apply, exitFailed, "would undo", "o.yaml v2", "has changed pool", "--accept 'hotfix prod/DEFAULT_GROUP/o.yaml@2'")
	w.run("config apply --source renamed @git", exitFailed, "o.yaml v2")
	w.run(apply+" --steps 50%", exitFailed, "o.yaml v2", "--accept")
	w.run(apply+" --dry-run", exitFailed, "-pool: 99\n+pool: 1", "o.yaml v2")
	w.run("config diff --source g @git", exitDiffers, "-pool: 99\n+pool: 1", "warning:", "o.yaml v2")
	w.write("git/DEFAULT_GROUP/o.yaml", "pool: 2\n") // its author knows nothing of the hotfix
	w.run(apply, exitFailed, "o.yaml v2")
	w.wantContent("o.yaml", "pool: 99\n")
	w.wantContent("other.yaml", "a: 1\n")

	// Once the file has had the hotfix, it may change again.
	w.write("git/DEFAULT_GROUP/o.yaml", "pool: 99\n")
	w.run(apply+" --wait", exitOK, "1 updated, 2 unchanged")
	w.run(apply, exitOK, "3 unchanged")
	w.run("config status o.yaml", exitOK, "version 2")
	w.write("git/DEFAULT_GROUP/o.yaml", "pool: 100\n")
	w.write("git/DEFAULT_GROUP/unowned.yaml", "size: 2\n")
	w.run(apply, exitOK, "2 updated")

	// A hotfix that was taken back is none.
	w.pipe("pool: 7\n", "config publish o.yaml", exitOK)
	w.run("config rollback o.yaml", exitOK)
	w.write("git/DEFAULT_GROUP/o.yaml", "pool: 101\n")
	w.run(apply, exitOK, "1 updated")

	for _, hotfix := range []string{"config rollback o.yaml", "config delete o.yaml", "config set-key unowned.yaml size=3"} {
		w.run(hotfix, exitOK)
		w.run(apply, exitFailed, "would undo")
		w.run(apply+" --overwrite", exitOK)
		w.wantContent("o.yaml", "pool: 101\n")
	}
}

func TestImportUndoesNoChangeSinceTheExport(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("db: one\n", "config publish a.yaml", exitOK)
	w.pipe("pool: 1\n", "config publish b.yaml", exitOK)
	w.run("config export @replace", exitOK)
	w.write("replace/DEFAULT_GROUP/a.yaml", "db: two\n")
	w.run("config import --overwrite --dry-run @replace", exitDiffers, "1 would be updated")

	w.pipe("pool: 99\n", "config publish b.yaml", exitOK)
	w.run("config import --overwrite @replace", exitFailed, "b.yaml v2", "--accept 'hotfix prod/DEFAULT_GROUP/b.yaml@2'")
	w.run("config apply --adopt @replace", exitFailed, "b.yaml v2")
	w.wantContent("a.yaml", "db: one\n")

	w.pipe("pool: 2\n", "config publish -n test b.yaml", exitOK)
	w.pipe("pool: 3\n", "config publish -n test b.yaml", exitOK)
	w.run("config import -n test --overwrite @replace", exitOK, "1 created, 1 updated")

	w.write("replace/DEFAULT_GROUP/b.yaml", "pool: 99\n")
	w.run("config import --overwrite @replace", exitOK, "1 updated, 1 unchanged")
	w.write("replace/DEFAULT_GROUP/a.yaml", "db: three\n")
	w.run("config import --overwrite @replace", exitOK, "1 updated, 1 unchanged")
	w.run("config delete b.yaml", exitOK)
	w.run("config import --overwrite @replace", exitFailed, "has deleted the configuration")
	w.run("config import --overwrite-newer @replace", exitOK, "created b.yaml")
}

func TestArchiveUndoesNoChangeSinceTheExport(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("pool: 1\n", "config publish a.yaml", exitOK)
	w.run("config export @e.zip", exitOK)
	w.run("config set-key a.yaml pool=99", exitOK)
	w.run("config import --overwrite @e.zip", exitFailed, "a.yaml v2")

	packed, err := zip.OpenReader(filepath.Join(w.dir, "e.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	if err := os.CopyFS(filepath.Join(w.dir, "unpacked"), packed); err != nil {
		t.Fatal(err)
	}
	w.run("config import --overwrite @unpacked", exitFailed, "a.yaml v2")
}

func TestNewNamespaceHasNoBases(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("git/G/a.yaml", "a: 1\n")
	w.run("namespaces add prod", exitOK)
	w.run("config apply @git", exitOK)
	w.run("config delete G/a.yaml", exitOK)
	w.run("config apply @git", exitFailed, "has deleted")
	w.run("namespaces delete prod", exitOK)
	w.run("namespaces add prod --accept old-contents", exitOK)
	w.run("config apply @git", exitOK, "1 created")
}

func TestRefusalNamesEverythingAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1\n", "config publish G/a.yaml", exitOK)
	w.run("config export @e", exitOK)
	w.run("config set-key G/a.yaml a=99", exitOK)
	w.write("e/G/b.yaml", "a: [")
	w.write("e/G/nacos.sql", configDump(1))
	w.run("config import @e", exitFailed, "b.yaml:2:1:", "--accept 'dump-in-folder prod/G/nacos.sql' --accept 'existing prod/G/a.yaml@2' "+
		"--accept 'hotfix prod/G/a.yaml@2' --accept 'syntax prod/G/b.yaml'", "--skip-existing")
	w.run("config get G/b.yaml", exitFailed)
}

func TestChangeTakesThePlanOfItsDryRun(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"config publish a.yaml @git/DEFAULT_GROUP/a.yaml", "config apply @git", "config set-key a.yaml a=3", "config delete a.yaml"} {
		w := newWorkplace(t)
		w.write("git/DEFAULT_GROUP/a.yaml", "a: 3\n")
		confirmation := func() string {
			var preview struct{ Plan string }
			if err := json.Unmarshal([]byte(w.run(line+" --dry-run --json", exitDiffers).stdout), &preview); err != nil {
				t.Fatal(err)
			}
			return line + " --if-plan=" + preview.Plan
		}
		w.pipe("a: 1\n", "config publish a.yaml", exitOK)
		outdated := confirmation()
		w.pipe("a: 2\n", "config publish a.yaml", exitOK)
		w.run(outdated, exitFailed, "the preview is outdated")
		w.run(line+" --if-plan=", exitUsage)
		w.run(confirmation(), exitOK)
	}
}

func TestAcceptanceHoldsInOneNamespace(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("git/DEFAULT_GROUP/o.yaml", "pool: 1\n")
	for _, namespace := range []string{"east", "west"} {
		w.run("config apply @git -n "+namespace, exitOK)
		w.run("config set-key o.yaml pool=99 -n "+namespace, exitOK)
	}
	_, printed, _ := strings.Cut(w.run("config apply @git -n east", exitFailed).stderr, "--accept '")
	acceptance, _, _ := strings.Cut(printed, "'")
	for _, tt := range []struct {
		namespace, acceptance string
		want                  int
	}{{"east", acceptance, exitOK}, {"west", acceptance, exitFailed}, {"west", "hotfix o.yaml@*", exitOK}} {
		args := append(w.words("config apply @git -n "+tt.namespace), "--accept", tt.acceptance)
		if got := run(t, Process{Environ: w.environ}, args...); got.code != tt.want {
			t.Errorf("%v: got %+v, want the exit code %d", args, got, tt.want)
		}
	}
}

func TestExportBringsAHotfixIntoTheFolder(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("git/DEFAULT_GROUP/o.yaml", "pool: 1\n")
	w.run("config apply @git", exitOK)
	w.run("config set-key o.yaml pool=99", exitOK)
	w.run("config export --overwrite @git", exitOK)
	w.write("git/DEFAULT_GROUP/o.yaml", "pool: 100\n")
	w.run("config apply @git", exitOK, "1 updated")
	w.run("config set-key o.yaml pool=99", exitOK)
	w.run("config apply @git", exitFailed, "o.yaml v4")
}
