package replica

import "sync"

// stateLock is a mutex at which the log goes first. At a plain mutex, each committed command would wait behind all
// requests, which in turn wait for the log.
type stateLock struct {
	queue sync.Mutex // lets one caller of Lock at a time wait for held
	held  sync.Mutex
}

// Lock implements [sync.Locker].
func (l *stateLock) Lock() {
	l.queue.Lock()
	defer l.queue.Unlock()
	l.held.Lock()
}

// lockFirst is like Lock, but overtakes its callers.
func (l *stateLock) lockFirst() { l.held.Lock() }

// Unlock implements [sync.Locker].
func (l *stateLock) Unlock() { l.held.Unlock() }
