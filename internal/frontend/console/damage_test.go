//go:build integration

package console_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// testDamagedHistory changes a line of the history while the server is stopped.
func testDamagedHistory(t *testing.T, chromium context.Context) {
	data := t.TempDir()
	s := servertest.New(t, servertest.WithDataDir(data))
	register(t, s, "orders", "10.0.0.1:80")
	s.Stop(t)
	files, err := filepath.Glob(filepath.Join(data, "history", "*.ndjson"))
	if err != nil || len(files) != 1 {
		t.Fatalf("got the files %v, %v; want one", files, err)
	}
	lines, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(files[0], bytes.Replace(lines, []byte("orders"), []byte("ORDERS"), 1), 0o600); err != nil {
		t.Fatal(err)
	}

	s = servertest.New(t, servertest.WithDataDir(data))
	p := newTab(t, chromium, s.URL()+"/#/history")
	p.see("main .fault", "history is damaged")
	p.open("#/why/public/DEFAULT_GROUP/orders?ip=10.0.0.2")
	p.see(".answer", "Only part of the history")
	p.open("#/")
	p.see(".over-time .fault", "history is damaged")
	p.see(".fault:has(+ .changes)", "history is damaged")
}
