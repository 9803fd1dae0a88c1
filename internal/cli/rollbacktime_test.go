package cli

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// moment returns a time that is after all earlier changes and before all later ones.
func moment(t *testing.T) string {
	t.Helper()
	// The server's clock and that of the test may differ by its rounding.
	began := time.Now()
	waittest.Until(t, "the clock moves", func() bool { return time.Since(began) > 6*time.Millisecond })
	return strconv.FormatInt(began.UnixMilli()+3, 10)
}

func TestRollbackToTime(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, func(c *server.Config) { c.Configs.HistoryVersions = 6 })
	for _, name := range []string{"changed.yaml", "deleted.yaml", "quiet.yaml", "mapping/com.example.Orders"} {
		w.pipe("a: 1", "config publish "+name, exitOK)
	}
	good := moment(t)
	w.pipe("a: 2", "config publish changed.yaml", exitOK)
	w.run("config delete deleted.yaml", exitOK)
	w.pipe("a: 2", "config publish OTHER/new.yaml", exitOK)
	w.pipe("a: 2", "config publish mapping/com.example.Orders", exitOK)
	w.pipe("a: 2", "config publish --namespace public elsewhere.yaml", exitOK)

	w.run("config rollback --dry-run --to "+good, 3, "would be updated: changed.yaml", "+a: 1", "would be created: deleted.yaml",
		"would be deleted: OTHER/new.yaml", "skipped 1 configuration", "3 changes", "to make these changes")
	w.run("config rollback --dry-run --group OTHER --to "+good, 3, "1 change")
	w.run("config rollback --dry-run changed.yaml --to "+good, 3, "1 change")
	w.wantContent("changed.yaml", "a: 2")

	bad := moment(t)
	w.run("config rollback --to "+good, exitOK, "3 changes", "to undo this: rollcall config rollback")
	w.wantContent("changed.yaml", "a: 1")
	w.wantContent("deleted.yaml", "a: 1")
	w.wantContent("mapping/com.example.Orders", "a: 2")
	w.run("config get OTHER/new.yaml", 1)
	w.run("config get --namespace public elsewhere.yaml", exitOK)
	w.run("config history changed.yaml", exitOK, "rollback to 20")
	w.run("config rollback --to "+good, exitOK, "nothing to change")
	w.run("config rollback --to "+bad, exitOK, "3 changes")
	w.wantContent("OTHER/new.yaml", "a: 2")

	for i := range 7 {
		w.pipe("b: "+strconv.Itoa(i), "config publish quiet.yaml", exitOK)
	}
	w.run("config rollback --to "+good, 1, "not rolled back: quiet.yaml", "3 changes")
	w.wantContent("quiet.yaml", "b: 6")

	w.run("config rollback --to 41", 1, "not a version")
	w.run("config rollback --to 2999-01-01T08:00", 1, "in the future", "UTC")
	w.run("config rollback --to=", exitUsage, "--to is empty")
	w.run("config rollback --to yesterday", exitUsage, "is not a time")
	w.run("namespaces add empty", exitOK)
	w.run("config rollback --namespace prdo --to "+good, 1, "there is no namespace prdo")
	w.run("config rollback --namespace empty --to "+good, exitOK, "nothing to change")
	w.run("config rollback", 2, "--to TIME")
	if got := w.run("config rollback --to 400d --dry-run --json", 3).stdout; strings.Contains(got, `"horizon"`) {
		t.Errorf("a history with all deletions has a horizon: %s", got)
	}
}

func TestRollbackBeyondTheHistoryOfDeletionsIsUnknown(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, func(c *server.Config) { c.Configs.HistoryAge, c.Configs.HistorySize = time.Millisecond, 5000 })
	w.run("config rollback --to 400d", exitOK, "nothing to change")
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.pipe("a: 1", "config publish expired.yaml", exitOK)
	good := moment(t)
	w.run("config delete expired.yaml", exitOK)
	moment(t)
	for _, letter := range []string{"x", "y"} { // a full history is pruned at once
		w.pipe(strings.Repeat(letter, 6000), "config publish -n public large.txt", exitOK)
	}
	waittest.Until(t, "the deletion expires", func() bool {
		return run(t, Process{Environ: w.environ}, w.words("config history expired.yaml")...).code != exitOK
	})
	w.pipe("a: 2", "config publish o.yaml", exitOK)
	w.run("config rollback --to "+good, exitFailed, "updated o.yaml", "unknown: ", "may be incomplete")
	w.wantContent("o.yaml", "a: 1")
	w.run("config rollback --dry-run --to "+good, exitFailed, "unknown: ")
	w.run("config rollback expired.yaml --to "+good, exitFailed, "unknown: ")
	w.run("config rollback o.yaml --to "+good, exitOK, "nothing to change")
}

func TestRollbackIntoARolloutOnlyNotesIt(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	moment(t)
	w.pipe("a: 2", "config publish --gray 50% o.yaml", exitOK)
	within := moment(t)
	w.run("config promote o.yaml", exitOK)
	w.run("config rollback --to "+within, exitOK, "2 changes", "to go back to before the rollout: rollcall config rollback")
}

func TestRollbackAsksBeforeItDeletesWhatIsInUse(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1", "config publish old.yaml", exitOK)
	w.pipe("shop", "config publish mapping/com.example.Orders", exitOK)
	before := moment(t)
	w.pipe("a: 1", "config publish used.yaml", exitOK)

	w.run("config rollback --to 1d", exitFailed, "would be deleted: old.yaml", "deletes all configurations of namespace prod",
		"rollback --to 20", "--accept 'emptied-namespace prod@")
	w.run("config rollback --at 1d --dry-run", exitDiffers, "warning: the rollback deletes all", "--accept 'emptied-namespace prod@")
	resp, err := http.Post(w.server.URL()+"/rollcall/v1/configs/rollback?namespace=prod&to=1d", "", nil)
	if err != nil || resp.StatusCode != http.StatusConflict {
		t.Fatalf("the API without a confirmation: got %v, %v", resp, err)
	}
	_ = resp.Body.Close()

	poll, err := http.NewRequestWithContext(t.Context(), http.MethodPost, w.server.URL()+"/nacos/v1/cs/configs/listener",
		strings.NewReader("Listening-Configs=used.yaml%02DEFAULT_GROUP%02"+catalog.Sum("a: 1").String()+"%02prod%01"))
	if err != nil {
		t.Fatal(err)
	}
	poll.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Long-Pulling-Timeout": {"120000"}}
	var listener sync.WaitGroup
	listener.Go(func() {
		if resp, err := http.DefaultClient.Do(poll); err == nil {
			_ = resp.Body.Close()
		}
	})
	t.Cleanup(listener.Wait)
	waittest.Until(t, "the client listens", func() bool {
		return strings.Contains(w.run("config rollback --dry-run --to "+before, exitDiffers).stderr, "clients listen to")
	})
	w.run("config rollback --to "+before, exitFailed, "prod/DEFAULT_GROUP/used.yaml, which clients listen to")
	w.wantContent("used.yaml", "a: 1")
	w.run("config rollback --yes --to "+before, exitOK, "deleted used.yaml")
	w.wantContent("old.yaml", "a: 1")
}

func TestTimesWithoutAZone(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"config rollback --to 2024-01-02T10:00", exitUsage, "use 2024-01-02T10:00:00-05:00 for local time, or 2024-01-02T10:00:00Z for UTC"},
		{"config rollback --to 2024-01-02", exitUsage, "has no time zone"},
		{"config rollback -n public --dry-run --to 2024-01-02", exitOK, "read as UTC (2024-01-02T00:00:00Z)"},
		{"config rollback -n public --to 2024-01-02T10:00:00-05:00", exitOK, ""},
		{"history --since 2024-01-02T10:00", exitOK, "read as UTC (2024-01-02T10:00:00Z)"},
		{"history --since 2024-01-02T10:00:00Z", exitOK, ""},
		{"history --since 10m", exitOK, ""},
		{"past --time never", exitUsage, "is not a time"},
	} {
		got := run(t, Process{Environ: w.environ, Zone: time.FixedZone("", -5*3600)}, w.words(c.line)...)
		if got.code != c.code || !strings.Contains(got.stderr, c.want) || c.want == "" && got.stderr != "" {
			t.Errorf("%s: got %+v, want code %d and %q", c.line, got, c.code, c.want)
		}
	}
}
