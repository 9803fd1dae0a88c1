package backups

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"filippo.io/age"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

func expectRestored(t *testing.T, s Source, want string) {
	t.Helper()
	got := restored(t, s)
	if part, isError := strings.CutPrefix(want, "error: "); got != want && !(isError && strings.Contains(got, part)) {
		t.Errorf("%+v: restored %q, want %q", s, got, want)
	}
}

func TestChoice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		expectRestored(t, Source{Location: dir}, "error: has no scheduled backups")
		began := time.Now()
		a := newMember(t, dir, "a").start(t)
		set(a, &a.data, "second")
		pass(interval)
		a.stop()
		expectRestored(t, Source{Location: dir, Until: began.Add(interval)}, "second")
		expectRestored(t, Source{Location: dir, Until: began.Add(interval - time.Millisecond)}, "first")
		expectRestored(t, Source{Location: dir, Until: began.Add(-time.Millisecond)}, "error: the oldest is from 2000-01-01T00:00:00.000Z")
		expectRestored(t, Source{Location: filepath.Join(dir, stored(t, dir)[0].File), Until: began}, "error: the restore source is a single file")

		// The cluster b replaces a, so nothing has to be named, and naming a does not lose b's changes.
		pass(time.Minute)
		b := newMember(t, dir, "b")
		b.origin = Origin{Cluster: "a", Time: time.Now()}
		b.data = "successor"
		b.start(t).stop()
		expectRestored(t, Source{Location: dir}, "successor")
		expectRestored(t, Source{Location: dir, Cluster: "a"}, "successor")
		expectRestored(t, Source{Location: dir, Until: began}, "first")

		// If a still runs, b was only a copy.
		pass(time.Minute)
		a = newMember(t, dir, "a")
		a.data = "second"
		a.start(t)
		expectRestored(t, Source{Location: dir}, "error: has backups of several clusters")
		expectRestored(t, Source{Location: dir, Cluster: "a"}, "second")
		expectRestored(t, Source{Location: dir, Cluster: "b"}, "successor")
		expectRestored(t, Source{Location: dir, Cluster: "c"}, `error: no backup of the cluster "c"`)
	})
}

func TestEmptyClusterIsNotChosen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		newMember(t, dir, "real").start(t).stop()
		pass(time.Minute)
		newMember(t, dir, "empty").start(t)
		expectRestored(t, Source{Location: dir}, "error: has backups of several clusters: real (newest from")
	})
}

func TestChangedFileIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		newMember(t, dir, "a").start(t)
		writeFile(t, filepath.Join(dir, stored(t, dir)[0].File), "First")
		expectRestored(t, Source{Location: dir}, "error: is damaged")
	})
}

func newIdentity(t *testing.T) *age.X25519Identity {
	t.Helper()
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // users have such keys
	if err != nil {
		t.Fatal(err)
	}
	return identity
}

func TestEncryption(t *testing.T) {
	dir := t.TempDir()
	keys := t.TempDir()
	first, second := newIdentity(t), newIdentity(t)
	synctest.Test(t, func(t *testing.T) {
		newMember(t, dir, "a").start(t).stop()
		newMember(t, dir, "a", first.Recipient().String(), second.Recipient().String()).start(t) // new keys need a new backup
	})
	list := stored(t, dir)
	if len(list) != 2 || !list[1].Encrypted || list[1].Contents.Configs != len("first") {
		t.Fatalf("the backups are %+v", list)
	}
	file := filepath.Join(dir, list[1].File)
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + second.String() + "\r\n")) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for text, want := range map[string]string{
		"# created: today\n" + first.String() + "\n": "first",
		"\ufeff  " + second.String() + " \r\n":       "first",
		string(wide):                                 "first",
		newIdentity(t).String():                      "error: was not encrypted for a key in",
		first.String() + "X":                         "error: is not an identity file",
		first.Recipient().String():                   "error: is not an identity file",
	} {
		identityFile := writeFile(t, filepath.Join(keys, "key"), text)
		expectRestored(t, Source{Location: dir, IdentityFile: identityFile}, want)
		expectRestored(t, Source{Location: file, IdentityFile: identityFile}, want)
	}
	expectRestored(t, Source{Location: dir}, "error: "+ErrNoIdentity.Error())

	identityFile := writeFile(t, filepath.Join(keys, "key"), first.String())
	t.Run("the age program", func(t *testing.T) {
		if testing.Short() {
			t.Skip("make check runs it: it needs age")
		}
		tooltest.Path(t, "age")
		if plain, err := exec.Command("age", "--decrypt", "--identity", identityFile, file).Output(); err != nil || string(plain) != "first" {
			t.Errorf("age decrypted %q, %v", plain, err)
		}
	})
	if err := os.Truncate(file, list[1].Bytes-1); err != nil {
		t.Fatal(err)
	}
	expectRestored(t, Source{Location: file, IdentityFile: identityFile}, "error: failed to decrypt")
}

func TestSettingsShowNoKeys(t *testing.T) {
	private := newIdentity(t).String()
	for _, key := range []string{private, strings.ToLower(private), private[15:], ""} {
		err := Config{To: "folder", Interval: interval, Recipients: []string{key}}.Validate()
		if err == nil || strings.Contains(strings.ToUpper(err.Error()), private[20:30]) {
			t.Errorf("got %v, want an error without the key", err)
		}
	}
}

func TestSplitURL(t *testing.T) {
	for text, want := range map[string][2]string{
		"s3://b/p/x.backup.age?endpoint=http://h/": {"s3://b/p/?endpoint=http://h/", "x.backup.age"},
		"s3://b/x.backup":                          {"s3://b/", "x.backup"},
		"s3://team.backup":                         {"s3://team.backup", ""},
		"s3://b/p?endpoint=store.backup":           {"s3://b/p?endpoint=store.backup", ""},
		"folder.backup":                            {"folder.backup", ""},
	} {
		if directory, name := splitURL(text); [2]string{directory, name} != want {
			t.Errorf("%s: got %q and %q, want %q", text, directory, name, want)
		}
	}
}

func FuzzParseName(f *testing.F) {
	f.Add("rollcall-20261226T050000.123Z-3f9a-12.backup.age")
	f.Fuzz(func(t *testing.T, name string) {
		// Files are removed by the names that fileName makes, so these must be the listed ones.
		if id, suffix, ok := parseName(name); ok && id.fileName(suffix) != name {
			t.Errorf("%q becomes %q", name, id.fileName(suffix))
		}
	})
}
