package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

func rolloutObjections() []objectionCase {
	return []objectionCase{
		{confirm.UnwatchedMember, rolloutBeside(func(status *opsv1.ConfigStatus, n int32) {
			status.Unanswered = append(status.Unanswered, opsv1.Unanswered{ID: fmt.Sprint("m", n), Server: fmt.Sprint("10.0.0.", n, ":8848"), Problem: "timeout"})
		})},
		{confirm.UnwatchedSite, rolloutBeside(func(status *opsv1.ConfigStatus, n int32) {
			status.Sites = append(status.Sites, opsv1.ConfigSite{Site: fmt.Sprint("site-", n), State: opsv1.LinkUnknown})
		})},
	}
}

// rolloutBeside returns the case of a rollout through a proxy, which lets addSilent add members or sites to each status.
func rolloutBeside(addSilent func(status *opsv1.ConfigStatus, n int32)) func(*testing.T) (Process, []string, func()) {
	return func(t *testing.T) (Process, []string, func()) {
		w := newWorkplace(t)
		w.pipe("a: 1", "config publish o.yaml", exitOK)
		w.startApps(1)
		w.write("next", "a: 2")
		target, err := url.Parse(w.server.URL())
		if err != nil {
			t.Fatal(err)
		}
		var further atomic.Int32
		proxy := httptest.NewServer(&httputil.ReverseProxy{
			Rewrite: func(r *httputil.ProxyRequest) {
				r.SetURL(target)
				r.Out.Header.Del("Accept-Encoding")
			},
			ModifyResponse: func(r *http.Response) error {
				if !strings.HasSuffix(r.Request.URL.Path, "/config/status") {
					return nil
				}
				defer r.Body.Close()
				var status opsv1.ConfigStatus
				if err := json.NewDecoder(r.Body).Decode(&status); err != nil {
					return err
				}
				for n := range 1 + further.Load() {
					addSilent(&status, 1+n)
				}
				text, err := json.Marshal(status)
				r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(text)), -1
				r.Header.Del("Content-Length")
				return err
			},
		})
		t.Cleanup(proxy.Close)
		args := w.words("config rollout o.yaml @next --steps 100 --hold 0s --observe 0s --wait-timeout 3s --server " + proxy.URL)
		return Process{Environ: w.environ}, args, func() { further.Add(1) }
	}
}
