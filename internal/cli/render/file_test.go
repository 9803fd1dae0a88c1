//go:build unix

package render

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// fileName needs quotes in a shell.
const fileName = "it's $a b.conf"

// openFile opens a file in a folder, which the commands know as $DIR.
func openFile(t *testing.T, dir, check, reload string) *file {
	t.Helper()
	f := newFile(&program.Process{Environ: []string{"PATH=" + os.Getenv("PATH"), "DIR=" + dir}, Stderr: io.Discard})
	f.check, f.reload = check, reload
	must(t, os.MkdirAll(dir+".spare", 0o700))
	f.spareFolder = func() string { return dir + ".spare" }
	if err := f.open(filepath.Join(dir, fileName)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.close)
	return f
}

func install(t *testing.T, f *file, content, wantErr string) {
	t.Helper()
	if _, err := f.install(t.Context(), []byte(content)); (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
		t.Fatalf("install %.20q: got %v, want %q", content, err, wantErr)
	}
}

// wantContent checks a file. A missing one counts as empty.
func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want || ignoreMissing(err) != nil {
		t.Errorf("%s: got %q, %v, want %q", filepath.Base(path), got, err, want)
	}
}

func wantNoHiddenFiles(t *testing.T, f *file) {
	t.Helper()
	for _, kind := range []string{candidateFile, formerFile, absentFile, reloadFile} {
		if exists(f.beside(kind)) || exists(f.aside(kind)) {
			t.Errorf("%s is left", kind)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const logReload = `cat "$RENDER_FILE" >> "$DIR/reloads"`

func TestFailedCheckKeepsTheFile(t *testing.T) {
	for _, check := range []string{`grep -q good {}`, `grep -q good '{}'`, `grep -q good "{}"`, `cat "$DIR"/*.conf | grep -q good`} {
		dir := t.TempDir()
		f := openFile(t, dir, check, logReload)
		install(t, f, "bad 1", "the check failed")
		if exists(f.path) {
			t.Errorf("%s: a refused first file stays", check)
		}
		install(t, f, "good", "")
		install(t, f, "bad 2", "the check failed")
		install(t, f, "good", "")
		wantContent(t, f.path, "good")
		wantContent(t, filepath.Join(dir, "reloads"), "good")
		wantNoHiddenFiles(t, f)
	}
}

func TestCopyInAFolderWhoseNameIsNotClean(t *testing.T) {
	dir, temporary := t.TempDir(), t.TempDir()
	f := openFile(t, dir, `grep -q good {}`, "")
	f.process.Environ = append(f.process.Environ, "TMPDIR="+temporary+"/.")
	install(t, f, "good", "")
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("the temporary folder has %v, %v", left, err)
	}
}

func TestSameContentIsNotReloaded(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, fileName), []byte("a"), 0o600))
	f := openFile(t, dir, "", logReload)
	for _, content := range []string{"a", "b", "b"} {
		install(t, f, content, "")
	}
	wantContent(t, filepath.Join(dir, "reloads"), "b")
}

func TestLinkAndModeStayButEditsDoNot(t *testing.T) {
	dir, target := t.TempDir(), filepath.Join(t.TempDir(), "target")
	must(t, errors.Join(os.WriteFile(target, nil, 0o600), os.Chmod(target, 0o664), os.Symlink(target, filepath.Join(dir, fileName))))
	f := openFile(t, dir, "true", "")
	install(t, f, "a", "")
	must(t, os.WriteFile(target, []byte("by hand"), 0o600))
	install(t, f, "a", "")
	wantContent(t, target, "a")
	fresh := openFile(t, t.TempDir(), "", "")
	install(t, fresh, "a", "")
	for path, want := range map[string]os.FileMode{target: 0o664, fresh.path: 0o600} {
		if info, err := os.Lstat(path); err != nil || info.Mode() != want {
			t.Errorf("%s: got %v, %v, want the mode %v", path, info, err, want)
		}
	}
	if _, err := os.Readlink(filepath.Join(dir, fileName)); err != nil {
		t.Errorf("the link is gone: %v", err)
	}
}

func TestFailedReloadIsRepeated(t *testing.T) {
	dir := t.TempDir()
	reload := `printf x >> "$DIR/tries"; test -e "$DIR/works"`
	synctest.Test(t, func(t *testing.T) {
		f := openFile(t, dir, "", reload)
		defer f.close()
		tries := ""
		for _, seconds := range []int{2, 4, 8, 16, 30, 30} {
			tries += "x"
			install(t, f, "a", "the reload failed")
			time.Sleep(time.Duration(seconds)*time.Second - time.Nanosecond)
			install(t, f, "a", "the reload failed")
			wantContent(t, filepath.Join(dir, "tries"), tries)
			time.Sleep(time.Nanosecond)
		}
		wantContent(t, f.path, "a")
	})
	restarted := openFile(t, dir, "", logReload)
	install(t, restarted, "a", "")
	wantContent(t, filepath.Join(dir, "reloads"), "a")
	wantNoHiddenFiles(t, restarted)
}

// The command copies the file and the marks, which is what a kill at that moment leaves.
func TestNextRunFinishesAKilledOne(t *testing.T) {
	const save = `mkdir "$DIR/saved"; cp "$RENDER_FILE" "$DIR/saved"; cp -R "$DIR.spare" "$DIR/saved/spare"`
	killedIn := func(former, check, reload string) string {
		dir := t.TempDir()
		if former != "" {
			must(t, os.WriteFile(filepath.Join(dir, fileName), []byte(former), 0o600))
		}
		f := openFile(t, dir, check, reload)
		install(t, f, "new", "")
		f.close()
		wantContent(t, filepath.Join(dir, "saved", fileName), "new")
		must(t, os.CopyFS(dir+".spare", os.DirFS(filepath.Join(dir, "saved", "spare"))))
		return dir
	}
	for _, former := range []string{"", "old"} {
		wantContent(t, openFile(t, killedIn(former, save, ""), "", "").path, former)
		dir := killedIn(former, "true", save)
		install(t, openFile(t, dir, "", logReload), "new", "")
		wantContent(t, filepath.Join(dir, "reloads"), "new")
	}
}

func TestMarksOfTheLastReleaseAreTakenOver(t *testing.T) {
	dir := t.TempDir()
	left := map[string]string{"": "unchecked", ".rollcall-old.": "old", ".rollcall-reload.": "", ".rollcall-lock.": "", ".rollcall-new.": "x"}
	for prefix, content := range left {
		must(t, os.WriteFile(filepath.Join(dir, prefix+fileName), []byte(content), 0o600))
	}
	f := openFile(t, dir, "", logReload)
	wantContent(t, f.path, "old")
	install(t, f, "old", "")
	wantContent(t, filepath.Join(dir, "reloads"), "old")
	if left, _ := filepath.Glob(filepath.Join(dir, ".rollcall-*")); len(left) > 0 {
		t.Errorf("%q are left", left)
	}
}

func TestWithoutASpareFolderMarksAreBesideTheFile(t *testing.T) {
	dir := t.TempDir()
	f := openFile(t, dir, `test "$(ls -A "$DIR" | grep -c 'conf$')" = 1 && grep -q good "$RENDER_FILE"`, "")
	f.spareFolder = func() string { return "" }
	install(t, f, "good", "")
	install(t, f, "bad", "the check failed")
	wantContent(t, f.path, "good")
	wantNoHiddenFiles(t, f)
}

func TestCopyHasTheNameAndTheNeighbors(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "conf.d")
	must(t, errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "near"), []byte("b"), 0o600), os.WriteFile(dir+"/../far", []byte("c"), 0o600)))
	f := openFile(t, dir, `cd "$(dirname {})" && pwd > "$DIR/../where" && cat *.conf near ../far > "$DIR/../seen"`, "")
	install(t, f, "a", "")
	wantContent(t, dir+"/../seen", "abc")
	where, _ := os.ReadFile(dir + "/../where")
	if exists(strings.TrimSpace(string(where))) || !exists(dir+"/../far") || !exists(filepath.Join(dir, "near")) {
		t.Errorf("the copy in %s is left, or its neighbors are gone", where)
	}
}

func TestPlaceholderWorksInAnyQuotes(t *testing.T) {
	dir := t.TempDir()
	for command, want := range map[string]string{
		`echo {} '{}' "{}"`:   "@ @ @",
		`echo "open('{}')"`:   "open('@')",
		`echo 'open("{}")'`:   `open("@")`,
		`echo "a\"b" {}`:      `a"b @`,
		`echo \{} '{''}' "'"`: "{} {} '",
	} {
		f := openFile(t, dir, "", command+` > "$DIR/out"`)
		install(t, f, command, "")
		wantContent(t, filepath.Join(dir, "out"), strings.ReplaceAll(want, "@", f.path)+"\n")
		f.close()
	}
}

func TestShellQuotesAnyValue(t *testing.T) {
	const value = "it's \"$(false)\" `a` \\ \n*"
	dir := t.TempDir()
	quoted, err := quoteShell(value)
	must(t, err)
	install(t, openFile(t, dir, "", `. {}; printf %s "$A" > "$DIR/out"`), "A="+quoted, "")
	wantContent(t, filepath.Join(dir, "out"), value)
}

func TestChangedLinkIsFollowed(t *testing.T) {
	root := t.TempDir()
	current := filepath.Join(root, "current")
	must(t, errors.Join(os.Mkdir(root+"/1", 0o700), os.Mkdir(root+"/2", 0o700), os.Symlink("1", current)))
	f := openFile(t, current, "true", "")
	install(t, f, "a", "")
	must(t, errors.Join(os.Remove(current), os.Symlink("2", current)))
	install(t, f, "a", "")
	wantContent(t, filepath.Join(current, fileName), "a")
	install(t, f, "b", "")
	wantContent(t, filepath.Join(root, "1", fileName), "a")
	wantContent(t, filepath.Join(root, "2", fileName), "b")
	openFile(t, root+"/1", "", "") // the lock has moved
	if err := newFile(&program.Process{}).open(filepath.Join(root, "2", fileName)); !errors.Is(err, errLocked) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestHangingCommandIsKilledWithItsChildren(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	reader, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	must(t, err)
	defer reader.Close()
	f := openFile(t, dir, `sleep 600 > "$DIR/pipe" & wait`, "")
	f.limit = 200 * time.Millisecond
	install(t, f, "a", "did not end within 200ms")
	wantContent(t, f.path, "")
	waittest.Until(t, "the child closes the pipe", func() bool {
		n, err := syscall.Read(int(reader.Fd()), make([]byte, 1))
		return n == 0 && err == nil
	})
}

func TestTwoRunsRefuseEachOther(t *testing.T) {
	dir := t.TempDir()
	first := openFile(t, dir, "", "")
	install(t, first, "a", "")
	link := filepath.Join(t.TempDir(), "link")
	must(t, os.Symlink(first.path, link))
	for _, path := range []string{first.path, link} {
		if err := newFile(nil).open(path); err == nil || !strings.Contains(err.Error(), "another `rollcall render`") {
			t.Errorf("%s: got %v, want a refusal", path, err)
		}
	}
	other := newFile(&program.Process{})
	must(t, other.open(filepath.Join(dir, "other")))
	other.close()
	first.close()
	openFile(t, dir, "", "")
}
