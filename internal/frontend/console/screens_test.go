package console_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestScreens takes pictures of the pages of a running server, for people to look at:
//
//	ROLLCALL_SCREENS=/tmp/screens ROLLCALL_SCREENS_OF=http://127.0.0.1:8848 go test -run TestScreens ./internal/frontend/console
//
// ROLLCALL_SCREENS_VIEWS names other views, and ROLLCALL_SCREENS_ONLY=400-dark one width and
// theme.
func TestScreens(t *testing.T) {
	folder, url := os.Getenv("ROLLCALL_SCREENS"), os.Getenv("ROLLCALL_SCREENS_OF")
	if folder == "" || url == "" {
		t.Skip("ROLLCALL_SCREENS and ROLLCALL_SCREENS_OF are not set")
	}
	p := newTab(t, browser(t), url)
	views := strings.Fields(os.Getenv("ROLLCALL_SCREENS_VIEWS"))
	if len(views) == 0 {
		views = []string{"overview", "services", "clients", "history", "namespaces", "switches"}
	}
	for _, width := range []int64{1280, 400} {
		for _, theme := range []string{"light", "dark"} {
			if only := os.Getenv("ROLLCALL_SCREENS_ONLY"); only != "" && only != fmt.Sprint(width, "-", theme) {
				continue
			}
			p.size(width, 860, theme)
			for n, view := range views {
				p.open("#/" + view)
				p.until(`document.querySelector('h1') && !document.querySelector('tr.loading') && (!document.querySelector('.plot') || document.querySelector('.plot canvas'))`)
				evaluate[bool](p, `new Promise((done) => setTimeout(done, 400, true))`)
				picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
				if err != nil {
					t.Fatal(err)
				}
				name := fmt.Sprintf("%d-%s-%d-%s.png", width, theme, n, strings.FieldsFunc(view, func(r rune) bool { return r == '/' || r == '?' })[0])
				if err := os.WriteFile(filepath.Join(folder, name), picture, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}
