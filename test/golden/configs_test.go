package golden

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

func TestConfigs(t *testing.T) {
	t.Parallel()
	// Some cases name the client in X-Forwarded-For or X-Real-IP.
	url := servertest.New(t, func(c *server.Config) {
		c.HTTP.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	}).URL()
	var dirs sync.WaitGroup
	defer dirs.Wait()
	for _, dir := range []string{"config-v1-2.5.1", "config-v1-1.4.8", "config-v2-2.5.1", "config-v3-3.0.3", "config-v3-console-3.0.3"} {
		dirs.Go(func() {
			t.Run(dir, func(t *testing.T) {
				dir := filepath.Join("testdata", dir)
				Replay(t, url, os.DirFS(dir), Options{Except: exceptions(t), Together: true, SkipSlow: testing.Short(), Prepare: func(c *Case) {
					readUploads(t, dir, c)
					allowKeptAttributes(c)
				}})
			})
		})
	}
}

func TestConfigsAuth(t *testing.T) {
	t.Parallel()
	url := servertest.New(t, withAdmin("nacos-pw-1")).URL()
	// These steps get 403 from Nacos; see docs/internals/differences.md.
	differs := map[string]map[int]int{
		"cfg-auth-naming-only": {7: 404},
		"cfg-auth-read-only":   {12: 404, 13: 404},
		"cfg-auth-one-key":     {10: 200},
		"cfg-auth-poll":        {8: 200, 9: 200},
	}
	Replay(t, url, os.DirFS("testdata/config-auth-2.5.1"), Options{Except: exceptions(t), Prepare: func(c *Case) {
		for i := range c.Steps {
			s := &c.Steps[i]
			s.Wait = 0 // Nacos reloads its roles only every 15 s
			if status := differs[c.ID][i+1]; status != 0 {
				s.Expect.Status = status
				s.Volatile = []string{volatileBody}
			} else if strings.HasPrefix(s.Path, "/nacos/v1/auth/") {
				s.Ignore = append(s.Ignore, "message") // it repeats the text, as in 1.4.8
			}
		}
	}})
}
