//go:build unix

package compat

import (
	"fmt"
	"net/http"
	"net/url"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// configRollout checks that the SDK answers the roll call of a rollout, and that it does not while its process is stopped.
func configRollout(t *testing.T, b *bench) {
	const (
		dataID, namespace = "steps", "team-a"
		hold              = 5 * time.Second
		// probeTimeout is when a client counts that ignores the probe, and only makes other calls.
		probeTimeout = 5 * time.Second
	)
	s := serve(t, b.bin)
	c := b.clientAt(t, s.addr, namespace)
	s.publisher(namespace).publish(dataID, "old")
	c.config("listen", dataID, "")
	key := url.Values{"namespace": {namespace}, "group": {configGroup}, "dataId": {dataID}}
	eventually(t, listenWait, "the client listens", func() bool {
		var status opsv1.ConfigStatus
		s.ask("/rollcall/v1/config/status", key, &status)
		return status.Current > 0
	})
	var got opsv1.Rollout
	await := func(within time.Duration, what string, is func() bool) {
		t.Helper()
		eventually(t, within, what, func() bool {
			got = opsv1.Rollout{}
			s.ask("/rollcall/v1/config/rollout", key, &got)
			return is()
		})
	}
	start := func(content string) (holdEnds int64) {
		params := url.Values{"namespace": {namespace}, "group": {configGroup}, "dataId": {dataID}, "steps": {"100"}, "hold": {hold.String()}}
		s.send(http.MethodPost, "/rollcall/v1/config/rollout", params, content)
		await(listenWait, "the hold begins", func() bool { return got.HoldEnds != 0 })
		return got.HoldEnds
	}
	hasEnded := func() bool { return got.State != opsv1.RolloutRunning }

	holdEnds := start("good")
	await(hold+time.Minute, "the rollout ends", hasEnded)
	extra := time.Duration(got.Ended-holdEnds) * time.Millisecond
	if got.State != opsv1.RolloutPromoted || extra >= probeTimeout {
		t.Fatalf("the rollout is %s %v after its hold (%s), want a promotion within %v", got.State, extra, got.Reason, probeTimeout)
	}
	t.Logf("promoted %v after the hold", extra)

	start("hangs")
	c.signal(syscall.SIGSTOP)
	defer c.signal(syscall.SIGCONT)
	await(hold+2*time.Minute, "the rollout ends", hasEnded)
	if got.State != opsv1.RolloutAborted {
		t.Errorf("with a stopped client, the rollout is %s (%s), want an abort", got.State, got.Reason)
	}
}

// configCrashLoop checks that a rollout stops for a program that reads with one client and listens with another. The second
// has the content from the cache on disk, so each restart looks like a reconnection.
func configCrashLoop(t *testing.T, b *bench) {
	const dataID, namespace, deadly = "steps", "team-a", "deadly"
	s := serve(t, b.bin)
	s.publisher(namespace).publish(dataID, "old")
	key := url.Values{"namespace": {namespace}, "group": {configGroup}, "dataId": {dataID}}
	awaitListeners := func(n int) {
		t.Helper()
		eventually(t, listenWait, fmt.Sprint(n, " clients listen"), func() bool {
			var status opsv1.ConfigStatus
			s.ask("/rollcall/v1/config/status", key, &status)
			return status.Total == n && status.Current == n
		})
	}
	start := func() *client {
		c := b.clientAt(t, s.addr, namespace)
		c.config("get", dataID, "")
		c.config("anew", dataID, "")
		c.config("listen", dataID, "")
		awaitListeners(1)
		return c
	}
	c := start()
	params := url.Values{"namespace": {namespace}, "group": {configGroup}, "dataId": {dataID}, "steps": {"100"}, "hold": {"2m"}}
	s.send(http.MethodPost, "/rollcall/v1/config/rollout", params, deadly)
	c.awaitContent(dataID, deadly, listenWait)
	for range 2 {
		time.Sleep(3 * time.Second) // a crash at once would be evidence by itself
		c.signal(syscall.SIGKILL)
		awaitListeners(0)
		c = start()
	}
	var got opsv1.Rollout
	eventually(t, time.Minute, "the rollout ends", func() bool {
		s.ask("/rollcall/v1/config/rollout", key, &got)
		return got.State != opsv1.RolloutRunning
	})
	t.Logf("the rollout is %s: %s", got.State, got.Reason)
	if got.State != opsv1.RolloutAborted {
		t.Error("want an abort")
	}
}
