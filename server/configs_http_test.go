package server

import (
	"fmt"
	"net/http"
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

// The test is not parallel: beside other tests, its members may be starved and refuse reads.
func TestConfigsOverHTTPInCluster(t *testing.T) {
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
				read := m.configHTTP(t, i+2, "GET", "/configs", "")
				if got, _ := strconv.Atoi(read.Body); got <= count && read.Status != http.StatusServiceUnavailable {
					t.Errorf("read %+v after %d was acknowledged", read, count+1)
				}
			}
		})
	}
	// Listeners behind a load balancer send each request to the next member. A reported change
	// must always lead to newer content.
	for n := range 3 {
		running.Go(func() {
			for i, held := n, 0; held < writers*steps && i < 5000; i += 2 {
				probe := "counter\x02G\x02" + catalog.Sum(strconv.Itoa(held)).String() + "\x02dev\x01"
				changed := m.configHTTP(t, i, "POST", "/configs/listener", "Listening-Configs="+url.QueryEscape(probe), "Long-Pulling-Timeout", "30000")
				read := m.configHTTP(t, i+1, "GET", "/configs", "")
				if changed.Status == http.StatusServiceUnavailable || read.Status == http.StatusServiceUnavailable {
					continue // a member that is behind sends its clients to the others
				}
				got, _ := strconv.Atoi(read.Body)
				if changed.Body != "counter%02G%02dev%01\n" || got <= held {
					t.Errorf("a listener with %d got %+v and read %+v", held, changed, read)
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
