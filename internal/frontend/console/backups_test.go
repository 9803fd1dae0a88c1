//go:build integration

package console_test

import (
	"context"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

func testBackups(t *testing.T, chromium context.Context) {
	folder := t.TempDir()
	s := servertest.New(t, func(c *server.Config) { c.Backups.To = folder })
	p := newTab(t, chromium, s.URL())
	p.open("#/members")
	p.see("section.backups", "The last good backup was made")
	p.see("section.backups", folder)
	p.see("section.backups", "share a file system")
}
