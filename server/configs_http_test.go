package server

import (
	"fmt"
	"net/url"
	"strconv"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// configHTTP sends a request of v1 about one configuration to a member, counted round-robin.
func (m *team) configHTTP(t *testing.T, i int, method, path, form string, headers ...string) httpapitest.WireAnswer {
	target := "http://" + m.server(i%len(m.members)) + "/nacos/v1/cs" + path + "?dataId=counter&group=G&tenant=dev"
	answer, _ := httpapitest.Send(t, method, target, form, headers...)
	return answer
}

func TestConfigsOverHTTPInCluster(t *testing.T) {
	t.Parallel()
	m := newTeam(t, 3, func(*Config) {})
	for i := range 3 {
		waittest.Until(t, "the member accepts configurations", func() bool { return m.configHTTP(t, i, "POST", "/configs", "content=0").Status == 200 })
	}
	const writers, steps = 4, 10
	var running sync.WaitGroup
	for n := range writers {
		running.Go(func() {
			for i, done := n, 0; done < steps && i < 5000; i++ {
				old := m.configHTTP(t, i, "GET", "/configs", "").Body
				count, _ := strconv.Atoi(old)
				if m.configHTTP(t, i+1, "POST", "/configs", fmt.Sprint("content=", count+1), "casMd5", catalog.Sum(old).String()).Status != 200 {
					continue
				}
				done++
				if got, _ := strconv.Atoi(m.configHTTP(t, i+2, "GET", "/configs", "").Body); got <= count {
					t.Errorf("read %d after %d was acknowledged", got, count+1)
				}
			}
		})
	}
	// Listeners behind a load balancer send each request to the next member. A reported change
	// must always lead to newer content.
	for n := range 3 {
		running.Go(func() {
			for i, held := n, 0; held < writers*steps; i += 2 {
				probe := "counter\x02G\x02" + catalog.Sum(strconv.Itoa(held)).String() + "\x02dev\x01"
				changed := m.configHTTP(t, i, "POST", "/configs/listener", "Listening-Configs="+url.QueryEscape(probe), "Long-Pulling-Timeout", "30000")
				got, _ := strconv.Atoi(m.configHTTP(t, i+1, "GET", "/configs", "").Body)
				if changed.Body != "counter%02G%02dev%01\n" || got <= held {
					t.Errorf("a listener with %d got %+v and read %d", held, changed, got)
					return
				}
				held = got
			}
		})
	}
	running.Wait()
	if got := m.configHTTP(t, 0, "GET", "/configs", "").Body; got != strconv.Itoa(writers*steps) {
		t.Errorf("the counter is %s after %d increments with compare-and-set", got, writers*steps)
	}
}
