package render

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"time"

	template "github.com/DataDog/datadog-agent/pkg/template/text"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// renewalWait is how long the command waits for new credentials, because a file may be renewed a moment too late.
const renewalWait = 10 * time.Second

// job is one run of the command. It has what outlasts the connections of a [renderer].
type job struct {
	process  *program.Process
	client   *remote.Client
	template *template.Template
	file     *file // nil if the result is printed
	isOnce   bool
	runID    string
	address  string // of this machine; only the sender of reports uses it

	mu sync.Mutex
	// memory and status are changed only by passes, which therefore read them without the lock.
	memory   memory
	status   status
	reported map[string]string // the last failure of each subject
}

func newJob(p *program.Process, c *remote.Client, f *file, isOnce bool) *job {
	return &job{process: p, client: c, file: f, isOnce: isOnce, runID: rand.Text(), reported: map[string]string{}}
}

// keep keeps the file current until ctx ends, or until the server refuses the credentials and there are no others.
func (j *job) keep(ctx context.Context) error {
	defer j.file.reapOrphans()()
	j.recall()
	if login := j.client.Login; !j.isOnce && login != nil && login.SessionUser != "" {
		j.note("note: the command ends when the session of %s expires; for lasting use, give a token with --%s", login.SessionUser, remote.FlagToken)
	}
	for {
		r := newRenderer(j)
		err := r.run(ctx)
		if j.isOnce || ctx.Err() != nil || !remote.RefusesCredentials(err) {
			return err
		}
		err = j.client.WithAdvice(ctx, err)
		isRenewed := j.client.RenewLogin(j.process)
		if !isRenewed && !r.wasAccepted { // repeating a wrong password would lock the user out
			return err
		}
		j.note("warning: the server refuses the credentials, so they are read again: %v", err)
		for began := time.Now(); !isRenewed && time.Since(began) < renewalWait; isRenewed = j.client.RenewLogin(j.process) {
			if !sleep.For(ctx, time.Second) {
				return context.Cause(ctx)
			}
		}
	}
}

func (j *job) note(format string, args ...any) {
	fmt.Fprintln(j.process.Stderr, table.Now(), table.Printable(strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ")))
}

// warn notes a failure once, and its end.
func (j *job) warn(subject string, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	before, wasFailing := j.reported[subject]
	switch {
	case err == nil && wasFailing:
		delete(j.reported, subject)
		j.note("%s: fine again", subject)
	case err != nil && err.Error() != before:
		j.reported[subject] = err.Error()
		j.note("warning: %s: %v", subject, err)
	}
}
