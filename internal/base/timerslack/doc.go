// Package timerslack lets the kernel end the sleeps of a process later, which saves CPU time.
//
// Each sync of the disk wakes the runtime's monitor thread (sysmon), which then polls every 20 µs. A member of a cluster
// syncs for nearly each registration, and would spend a tenth of its CPU time there. A larger timer slack slows that
// polling. It also delays timers, but not the wake-ups by sockets and disks.
package timerslack
