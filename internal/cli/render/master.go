package render

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
)

// The reloads of nginx and HAProxy only send a signal to the master. If the master refuses the file, for example because a port is in
// use, it goes on with its old workers, and tells only its log.

const (
	// workerLimit is how long new workers may take. A reload that is slow itself, as with a large file, gets twice its time on top.
	workerLimit = 8 * time.Second
	// workerProof is how long a new worker must live while old ones remain. HAProxy 3.1 reads the file in the new worker, which
	// tries for 2 s to bind its ports.
	workerProof = 3 * time.Second
	workerPoll  = 50 * time.Millisecond
	// servingTitle is the command line of a worker of nginx until it is told to shut down.
	servingTitle = "nginx: worker process"
)

// family has the command lines of a master and its children, by their process IDs.
type family map[int]string

// readFamily returns the family of the process in a file, and its ID.
func readFamily(ctx context.Context, pidFile string) (f family, master int, err error) {
	text, err := os.ReadFile(pidFile)
	if err != nil {
		return nil, 0, err
	}
	first, _, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
	if master, err = strconv.Atoi(strings.TrimSpace(first)); err != nil || master <= 0 {
		return nil, 0, fmt.Errorf("%s has no process ID", pidFile)
	}
	if f, err = listFamily(ctx, master); err != nil {
		return nil, 0, err
	}
	if _, runs := f[master]; !runs {
		return nil, 0, fmt.Errorf("process %d of %s does not run, or this user or container cannot see it", master, pidFile)
	}
	return f, master, nil
}

// reloadMaster calls reload, and waits until new processes have taken over from those that ran before.
func reloadMaster(ctx context.Context, pidFile string, reload func() error) error {
	before, _, _ := readFamily(ctx, pidFile) // the reload may start the program
	began := time.Now()
	if err := reload(); err != nil {
		return err
	}
	deadline := time.Now().Add(workerLimit + 2*time.Since(began))
	change := takeover{before: before}
	for {
		now, master, err := readFamily(ctx, pidFile)
		if err == nil && change.isDone(now, master, time.Now()) {
			return nil
		}
		if time.Now().After(deadline) && err != nil {
			return err
		} else if time.Now().After(deadline) {
			return fmt.Errorf("process %d goes on with its old workers; its own log says why", master)
		}
		if !sleep.For(ctx, workerPoll) {
			return context.Cause(ctx)
		}
	}
}

// takeover follows a family after a reload.
type takeover struct {
	before family
	born   map[int]time.Time // when each new process was first seen
}

// isDone reports whether new processes serve. Old workers of nginx say when they stop accepting. Those of HAProxy do not, and stay for
// as long as their connections.
func (t *takeover) isDone(now family, master int, at time.Time) bool {
	if t.born == nil {
		t.born = map[int]time.Time{}
	}
	var hasNew, isProven, hasOld bool
	for id, title := range now {
		_, isOld := t.before[id]
		switch {
		case !isOld:
			if t.born[id].IsZero() {
				t.born[id] = at
			}
			hasNew = true
			isProven = isProven || at.Sub(t.born[id]) >= workerProof
		case title == servingTitle:
			return false
		case id != master && !strings.HasPrefix(title, servingTitle):
			hasOld = true
		}
	}
	return hasNew && (isProven || !hasOld)
}
