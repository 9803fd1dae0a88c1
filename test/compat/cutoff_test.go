//go:build unix

package compat

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/faulttest"
)

// publishesWhileCutOff is the number of versions that are published during each partition.
const publishesWhileCutOff = 8

// serveBehindProxies runs a cluster of three servers that reach each other through proxies.
func serveBehindProxies(t *testing.T, b *bench) (cluster []*server, proxies []*faulttest.Proxy, addrs string) {
	t.Helper()
	secret := secretFile(t)
	var list []string
	for i := range 3 {
		listen := freeAddr(t)
		proxies = append(proxies, faulttest.NewProxy(t, listen))
		flags := []string{"--cluster-secret-file", secret, "--cluster-listen", listen, "--cluster-advertise", proxies[i].Addr()}
		if i > 0 {
			flags = append(flags, "--join", proxies[0].Addr())
		}
		cluster = append(cluster, serveWith(t, &server{bin: b.bin, flags: flags}))
		list = append(list, cluster[i].addr)
	}
	awaitVoters(t, cluster)
	return cluster, proxies, strings.Join(list, ",")
}

// isCurrent reports whether the server passes its strict readiness check.
func (s *server) isCurrent() bool {
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+s.addr+"/readyz?strict", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer func() { _ = answer.Body.Close() }()
	return answer.StatusCode == http.StatusOK
}

// configCutOff cuts off each member in turn, while clients can still reach it. The listener must move
// to the others, and must never get an older content than before.
func configCutOff(t *testing.T, b *bench) {
	cluster, proxies, addrs := serveBehindProxies(t, b)
	namespace := b.driver.place("").namespace
	c := b.clientAt(t, addrs, namespace)
	c.config("listen", "app.yaml", "")
	version := 0
	content := ""
	publish := func(s *server) {
		version++
		content = fmt.Sprintf("version %03d", version)
		s.publisher(namespace).publish("app.yaml", content)
	}
	publish(cluster[0])
	c.awaitContent("app.yaml", content, listenWait)
	everySecond := time.NewTicker(time.Second)
	defer everySecond.Stop()
	for n, s := range cluster {
		other := cluster[(n+1)%len(cluster)]
		proxies[n].Set(faulttest.BlackHole)
		eventually(t, listenWait, "the others go on without "+s.addr, func() bool { return !s.isCurrent() && other.isCurrent() })
		for range publishesWhileCutOff {
			<-everySecond.C
			publish(other)
		}
		published := time.Now()
		c.awaitContent("app.yaml", content, listenWait+b.driver.redo)
		t.Logf("member %d is cut off: %s after %s", n, content, time.Since(published).Round(time.Millisecond))
		proxies[n].Set(faulttest.Healthy)
		eventually(t, listenWait, s.addr+" is current again", s.isCurrent)
	}
	got := c.received("app.yaml")
	if !slices.IsSorted(got) {
		t.Errorf("the listener has returned to older content: %q", got)
	}
	t.Logf("the listener got %d of %d versions", len(got), version)
}
