package replica

import "sync"

// stateLock is a mutex at which the log goes first. At a plain mutex, each committed command would wait behind all
// requests, which in turn wait for the log.
//
// A caller of Lock keeps queue until it has released held. Unlocking a mutex that others have long waited for gives the
// processor to the first of them. The caller would otherwise wait with held behind all runnable goroutines, so a busy
// server would serve one request in each round of its scheduler.
type stateLock struct {
	queue    sync.Mutex // lets one caller of Lock at a time wait for held
	held     sync.Mutex
	hasQueue bool // the holder of held also holds queue
}

// Lock implements [sync.Locker].
func (l *stateLock) Lock() {
	l.queue.Lock()
	l.held.Lock()
	l.hasQueue = true
}

// lockFirst is like Lock, but overtakes its callers.
func (l *stateLock) lockFirst() { l.held.Lock() }

// Unlock implements [sync.Locker].
func (l *stateLock) Unlock() {
	hasQueue := l.hasQueue
	l.hasQueue = false
	l.held.Unlock()
	if hasQueue {
		l.queue.Unlock()
	}
}
