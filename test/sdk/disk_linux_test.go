package sdk

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// lines is a log in memory.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lines) count(what string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), what)
}

// fill creates a file that fills the disk, and returns its name.
func fill(t *testing.T, dir string) string {
	t.Helper()
	name := filepath.Join(dir, "filler")
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	page := make([]byte, 4096)
	for err == nil {
		_, err = f.Write(page)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	return name
}

// TestFullDisk checks that a client with a full disk logs one warning and continues, and writes
// the disk cache again when there is space.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	dir := tooltest.Disk(t, "64k", 0)
	filler := fill(t, dir)
	log := new(lines)
	server := servertest.New(t)
	c := dial(t, append(onePort(rollcall.GRPC, server.Addr()),
		rollcall.WithDiskCache(dir, 0), rollcall.WithLogger(slog.New(slog.NewTextHandler(log, nil))))...)
	w, err := c.Watch(within(t), orders)
	if err != nil {
		t.Fatal(err)
	}
	for n := range 3 { // the pause makes the client write each change separately
		register(t, c, 8080+n)
		see(t, w, "the instance", count(n+1))
		pause(1500 * time.Millisecond)
	}
	if n := log.count("disk cache cannot be written"); n != 1 {
		t.Errorf("%d warnings, want 1:\n%s", n, log.text.String())
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	register(t, c, 8083)
	see(t, w, "the last instance", count(4))
	path := filepath.Join(dir, "naming", "public", "DEFAULT_GROUP%40%40orders")
	for ctx := within(t); ; pause(20 * time.Millisecond) {
		text, err := os.ReadFile(path)
		if err == nil && strings.Contains(string(text), "8083") {
			break
		}
		if ctx.Err() != nil {
			t.Fatalf("on disk: %s, %v", text, err)
		}
	}
}
