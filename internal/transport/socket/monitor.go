package socket

import (
	"sync"
	"sync/atomic"
	"time"
)

// monitorSleep equals the time after which the runtime preempts a goroutine.
const monitorSleep = 10 * time.Millisecond

// Monitor limits how long the runtime's monitor thread (sysmon) sleeps while requests arrive. The
// connections of a server share one. The zero value is ready for use.
//
// That thread preempts long computations and polls the network during them. In an idle process it
// sleeps until the next timer or ordinary system call, and the calls of this package do not wake it.
// Without a Monitor, one expensive request could therefore delay all others.
type Monitor struct {
	armed  atomic.Bool // the timer is pending
	create sync.Once
	timer  *time.Timer
}

// Arm ensures that the monitor thread runs within monitorSleep. It does nothing if it was called
// within that time.
func (m *Monitor) Arm() {
	if m.armed.Load() || m.armed.Swap(true) {
		return
	}
	m.create.Do(func() { m.timer = time.AfterFunc(monitorSleep, func() { m.armed.Store(false) }) })
	m.timer.Reset(monitorSleep)
	wakeMonitor() // so that it sees the timer
}
