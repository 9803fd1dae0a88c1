//go:build integration && !race

package memory

import (
	"net/url"
	"sync"
	"testing"
)

// TestLargeHeads lets many clients without a login stop within the largest head, or just after it. The server must stay
// below its memory limit, and must go on accepting a publish in the query, as the Python SDK sends it.
func TestLargeHeads(t *testing.T) {
	sc := chooseScale()
	size := 5000
	if !*full {
		size = 400
		sc.env = []string{"GOMEMLIMIT=150MiB"}
	}
	c := crowd{server: startWithLogin(t, sc), sc: sc, size: size}
	long := "GET /nacos/v1/ns/instance/list?serviceName=" + fill("%E4%B8%AD", 500<<10)
	for name, sent := range map[string]string{
		"incomplete":         long,
		"before the next":    long + " HTTP/1.1\r\nHost: h\r\n\r\nG",
		"before a body":      long + " HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\n",
		"incomplete, 60 KiB": long[:60<<10],
	} {
		t.Run(name, func(t *testing.T) {
			t.Cleanup(func() { c.awaitRelease(t) }) // runs after the connections are closed
			c.TakePeakMemory()
			request := []byte(sent)
			var all sync.WaitGroup
			for range c.size {
				nc := c.dial(t)
				all.Go(func() { _, _ = nc.Write(request) }) // it fails if the server refuses
			}
			all.Wait()
			content := url.QueryEscape(name + fill("x", 300_000))
			c.await(t, call{method: "POST", target: "/nacos/v1/cs/configs?group=G&dataId=python&content=" + content}, "true")
			peak := c.TakePeakMemory()
			t.Logf("peak %d MiB", peak/mib)
			if peak > sc.peak {
				t.Errorf("the server took %d MiB, want at most %d", peak/mib, sc.peak/mib)
			}
		})
	}
}
