package server

import (
	"fmt"
	"time"
)

// addCasualty adds a provider that uses only the member of one machine, and dies when it loses that member or is redirected.
// It starts again after the faults. The other providers restart within seconds, so they rarely reach a deadline.
// The result is for [world.spawn].
func (l *listWorkload) addCasualty(sdk string, home *simMachine) (step func() time.Duration) {
	p := l.addProvider(fmt.Sprint("casualty-", len(l.services)), overGRPC, sdk, home)
	return func() (pause time.Duration) {
		if !p.running && l.world.busy.Load() {
			return time.Second
		}
		p.running = true
		p.client.next = home.number
		conn := p.client.conn
		p.client.keep(time.Second)
		p.shareConnection(p.client.conn)
		if conn != nil && (conn != p.client.conn || !conn.carries()) {
			p.end(true)
		}
		return 0
	}
}
