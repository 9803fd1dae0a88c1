//go:build integration

package upgrade

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/notify"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

const configPath = "/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId="

// lastRecorded is the newest format that record.sh has recorded.
const lastRecorded = 9

// recorded returns a folder of the archive that record.sh has written for a format.
func recorded(t *testing.T, format int, folder string) release {
	t.Helper()
	name := fmt.Sprintf("released-%d.zip", format)
	if format == 2 {
		name = "released-2-sites.zip"
	}
	return release{archive(t, name, folder), format}
}

// forEachRecording runs a test for each format that record.sh has recorded, in parallel.
func forEachRecording(t *testing.T, test func(t *testing.T, format int)) {
	t.Parallel()
	for format := 2; format <= lastRecorded; format++ {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			test(t, format)
		})
	}
}

// TestReleasedSitesOpen starts a primary and its follower. The follower must continue without a
// confirmation and keep its own configuration, and the primary must send what it had not sent yet.
func TestReleasedSitesOpen(t *testing.T) { forEachRecording(t, openSites) }

func openSites(t *testing.T, format int) {
	primaryFiles := recorded(t, format, "primary")
	hook := newWebhook(t)
	primary := servertest.New(t, servertest.WithDataDir(extract(t, primaryFiles, "killed")), withLogin, hook.target,
		func(c *server.Config) { c.Sites.Name = "east" })
	checkDurable(t, primary.URL(), primaryFiles)
	hook.checkContinues(t)

	followerFiles := extract(t, recorded(t, format, "follower"), ".")
	follower := servertest.New(t, servertest.WithDataDir(filepath.Join(followerFiles, "killed")), withLogin, func(c *server.Config) {
		c.Sites.Name = "west"
		c.Sites.Follow = []string{primary.URL()}
		c.Sites.FollowExcept = []string{"own.yaml"}
		c.Sites.TokenFile = filepath.Join(followerFiles, "token")
	})
	form := login(t, primary.URL(), "nacos", adminPassword)
	form.Set("content", "told: later")
	post(t, primary.URL()+configPath+"untold.yaml", form)
	read := follower.URL() + configPath + "untold.yaml&" + login(t, follower.URL(), "nacos", adminPassword).Encode()
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for limit := time.After(2 * time.Minute); get(t, read) != "told: later"; {
		select {
		case <-look.C:
		case <-limit:
			t.Fatal("the follower does not copy the change of the primary")
		}
	}
	checkFollower(t, follower.URL())
}

func checkFollower(t *testing.T, base string) {
	t.Helper()
	checkConfigurations(t, base)
	checkAnswers(t, base, []answer{{"the follower's own configuration", configPath + "own.yaml", []string{"site: west"}}})
	login(t, base, "alice", "password of alice")
}

func TestReleasedMembersNotify(t *testing.T) { forEachRecording(t, notifyFromMembers) }

func notifyFromMembers(t *testing.T, format int) {
	files := recorded(t, format, "cluster")
	hook := newWebhook(t)
	bases := startMembers(t, files, hook.target, func(*testing.T, string) {})
	checkDurable(t, bases[2], files)
	hook.checkContinues(t)
}

func TestReleasedBackupsStartServers(t *testing.T) { forEachRecording(t, startFromBackups) }

func startFromBackups(t *testing.T, format int) {
	for _, test := range []struct {
		folder, backup, key string
		check               func(t *testing.T, base string, files release)
	}{
		{"primary", "backup", "", checkDurable},
		{"cluster", "backup", "", checkDurable},
		{"follower", "backup", "", func(t *testing.T, base string, _ release) { checkFollower(t, base) }},
		{"scheduled", "backups", "backup.key", func(*testing.T, string, release) {}},
	} {
		t.Run(test.folder, func(t *testing.T) {
			t.Parallel()
			files := recorded(t, format, test.folder)
			dir := extract(t, files, ".")
			s := servertest.New(t, withLogin, func(c *server.Config) {
				c.Restore = filepath.Join(dir, test.backup)
				if test.key != "" {
					c.RestoreOptions.Identity = filepath.Join(dir, test.key)
				}
			})
			checkAnswers(t, s.URL(), []answer{{"a configuration", configPath + "told.yaml", []string{"told: true"}}})
			test.check(t, s.URL(), files)
		})
	}
}

// TestReleasedBackupsContinue starts the server that wrote the scheduled backups. Its next backup must
// follow them, and they must stay.
func TestReleasedBackupsContinue(t *testing.T) {
	t.Parallel()
	for format := 3; format <= lastRecorded; format++ {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) { continueBackups(t, format) })
	}
}

func continueBackups(t *testing.T, format int) {
	t.Parallel()
	dir := extract(t, recorded(t, format, "scheduled"), ".")
	folder := filepath.Join(dir, "backups")
	s := servertest.New(t, servertest.WithDataDir(filepath.Join(dir, "stopped")), withLogin, func(c *server.Config) {
		c.Backups.To = folder
		c.Backups.Interval = 5 * time.Second
	})
	state := get(t, s.URL()+"/nacos/v1/console/server/state")
	if isGeneration1 := strings.Contains(state, `"version":"1.4.8"`); isGeneration1 != (format < 5) {
		t.Errorf("the data must keep the nacos-generation that it began with: %s", state)
	}
	form := login(t, s.URL(), "nacos", adminPassword)
	form.Set("content", "told: later")
	post(t, s.URL()+configPath+"told.yaml", form)
	waittest.Until(t, "the folder has three encrypted backups", func() bool {
		names, _ := filepath.Glob(filepath.Join(folder, "*-[123].backup.age")) // the pattern is valid
		return len(names) == 3
	})
}

// TestCopyIsTheReleasedDirectory checks the way back of a standalone server: after changes by this
// version, the copy still has every byte that the release wrote.
func TestCopyIsTheReleasedDirectory(t *testing.T) { forEachRecording(t, checkCopy) }

func checkCopy(t *testing.T, format int) {
	if format == datadir.CurrentFormat() {
		t.Skip("the directory needs no migration")
	}
	files := recorded(t, format, "primary/killed")
	dir := extract(t, files, ".")
	for range 2 {
		s := servertest.New(t, servertest.WithDataDir(dir), withLogin)
		form := login(t, s.URL(), "nacos", adminPassword)
		form.Set("content", s.URL())
		post(t, s.URL()+configPath+"new.txt", form)
		s.Stop(t)
	}
	saved := os.DirFS(filepath.Join(dir, fmt.Sprint("before-format-", datadir.CurrentFormat())))
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		want, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		got, err := fs.ReadFile(saved, name)
		if !bytes.Equal(got, want) {
			t.Errorf("%s differs in the copy", name)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

func post(t *testing.T, address string, form url.Values) {
	t.Helper()
	resp, err := http.PostForm(address, form)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("POST %s: %s", address, resp.Status)
	}
}

// webhook stands for the target of the recorded servers.
type webhook struct {
	url     string
	changes chan string // the messages about configurations
}

func newWebhook(t *testing.T) *webhook {
	hook := &webhook{changes: make(chan string, 1)}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if !strings.Contains(string(body), `"config.changed"`) {
			return
		}
		select {
		case hook.changes <- string(body):
		default: // only the first one is checked
		}
	}))
	t.Cleanup(receiver.Close)
	hook.url = receiver.URL
	return hook
}

func (w *webhook) target(c *server.Config) {
	c.Notify.Targets = []notify.Target{{Name: "team", Format: "webhook", URL: w.url}}
}

// checkContinues checks that the first message is the one that the release could not deliver.
func (w *webhook) checkContinues(t *testing.T) {
	t.Helper()
	select {
	case message := <-w.changes:
		if !strings.Contains(message, `"untold.yaml"`) {
			t.Errorf("the first message is %s, want the change of untold.yaml", message)
		}
	case <-time.After(2 * time.Minute):
		t.Error("the change of untold.yaml is not sent")
	}
}
