//go:build unix

package compat

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/faulttest"
)

// configReconnect resets the connection of a listener while its SDK handles a change of one configuration.
// The listener must still get the changes of another one.
func configReconnect(t *testing.T, b *bench) {
	// The notice arrives after one delay. A listen and a query each take two more.
	const delay = 300 * time.Millisecond
	s := serve(t, b.bin)
	link := between(t, s)
	namespace := b.driver.place("").namespace
	c := b.clientAt(t, link.addr, namespace)
	editor := s.publisher(namespace)
	for _, dataID := range []string{"busy", "quiet"} {
		editor.publish(dataID, "first")
		c.config("listen", dataID, "")
		c.awaitContent(dataID, "first", listenWait)
	}
	pause := func(d time.Duration) { holds(d, func() bool { return false }) }
	reconnect := func(latency time.Duration) {
		link.each(func(p *faulttest.Proxy) {
			p.Delay(latency, 0)
			p.Reset()
		})
	}
	// await also lets the SDK confirm the content.
	await := func(dataID, content string) {
		c.awaitContent(dataID, content, noticeWait+b.driver.redo)
		pause(8 * delay)
	}
	slowDown := func() {
		pause(time.Second)
		reconnect(delay)
		editor.publish("busy", "slow")
		await("busy", "slow")
	}
	for _, wait := range []time.Duration{2 * delay, 4 * delay} {
		slowDown()
		content := fmt.Sprint("reset after ", wait)
		editor.publish("busy", content)
		pause(wait)
		reconnect(0)
		await("busy", content)
		editor.publish("quiet", content)
		await("quiet", content)
	}

	// The listen that confirms one change learns of another, and the reset interrupts the query for that.
	slowDown()
	editor.publish("quiet", "confirmed")
	pause(3 * delay)
	editor.publish("busy", "interrupted")
	pause(5 * delay)
	reconnect(0)
	await("busy", "interrupted")
	editor.publish("quiet", "last")
	await("quiet", "last")
}

// configLateListen resets the connection of an SDK that does not listen again when it reconnects.
// Its listener must get the missed change at the SDK's next full comparison, and later changes at once.
func configLateListen(t *testing.T, b *bench) {
	const comparisonInterval = 5 * time.Minute
	s := serve(t, b.bin)
	link := between(t, s)
	namespace := b.driver.place("").namespace
	c := b.clientAt(t, link.addr, namespace)
	editor := s.publisher(namespace)
	editor.publish("app.yaml", "first")
	c.config("listen", "app.yaml", "")
	c.awaitContent("app.yaml", "first", listenWait)
	s.expectIdle()

	link.each((*faulttest.Proxy).Reset)
	reset := time.Now()
	editor.publish("app.yaml", "missed")
	c.awaitContent("app.yaml", "missed", comparisonInterval+listenWait)
	t.Logf("received the change %s after the reset", time.Since(reset).Round(time.Second))
	editor.publish("app.yaml", "last")
	c.awaitContent("app.yaml", "last", noticeWait)
}
