package services

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

const (
	defaultStartTimeout = 5 * time.Minute
	// restartPoll is the pause between two requests of a restart.
	restartPoll = 500 * time.Millisecond
	// serverPatience is how long a restart repeats a request that no server answers. It covers an election.
	serverPatience = 30 * time.Second
	// lastLookTime limits the question whether a failed restart has left its drain.
	lastLookTime = 5 * time.Second
	// stopPatience is how long an interrupted command may take to end before it is killed.
	stopPatience = 10 * time.Second
	// reminderPause is the time between two lines that say what a restart is waiting for.
	reminderPause = 15 * time.Second
)

// splitCommand separates the command from the arguments of `drain ADDRESS -- COMMAND`. In all other forms, "--" only
// ends the flags, as in `drain SERVICE -- IP:PORT`.
func splitCommand(cmd *cobra.Command, args []string) (operands, command []string) {
	if cmd.ArgsLenAtDash() != 1 || len(args) == 1 {
		return args, nil
	}
	_, isAddress := parseWholeAddress(args[0])
	_, notInstance := netip.ParseAddrPort(args[1]) // a service may be named like an address
	if !isAddress && !looksLikeNetwork(args[0]) || notInstance == nil {
		return args, nil
	}
	return args[:1], args[1:]
}

// restart is one run of `rollcall drain ADDRESS -- COMMAND`.
type restart struct {
	*drain
	process *program.Process
	client  *remote.Client
	whole   *addressAction
	address string
	id      string    // identifies this run at the server
	began   time.Time // just before the drain
	hasRun  bool      // the command was started
	// hasLock is true once the server has accepted the drain.
	hasLock atomic.Bool
}

// run drains, runs the command, waits for the new process and ends the drain. An error says what state it leaves.
func (r *restart) run(ctx context.Context) error {
	r.id = rand.Text()
	if err := r.prepare(ctx); err != nil {
		return fmt.Errorf("%w. Nothing was drained or run", err)
	}
	stop := r.keepAlive(ctx)
	defer stop()
	options := r.options()
	options.Set("restart", r.id)
	r.began = time.Now()
	change, err := r.whole.run(ctx, r.client, "drain", r.address, options)
	if r.whole.dryRun {
		r.wait.predictFailure(r.client)
		r.whole.consent.Preview(remote.ObjectionsOf(err)) // a vacant address is an error in a dry run too
		return err
	}
	if err == nil {
		r.hasLock.Store(true)
		err = r.replaceProcess(ctx, &change)
	}
	if err == nil {
		return nil
	}
	if objected, ok := errors.AsType[*remote.ObjectedError](err); ok {
		objected.Outcome = "your command was not run. " + r.describeDrain(ctx)
		return err
	}
	if !r.hasRun {
		err = fmt.Errorf("%w. Your command was not run", err)
	}
	return fmt.Errorf("%w. %s", err, r.describeDrain(ctx))
}

// prepare finds the faults that would otherwise show only after the drain.
func (r *restart) prepare(ctx context.Context) error {
	if _, err := exec.LookPath(r.whole.command[0]); err != nil {
		return fmt.Errorf("%w; for a shell command line, write -- sh -c 'LINE'", err)
	}
	_, err := r.look(ctx, 0)
	return err
}

// replaceProcess does the steps that follow the drain.
func (r *restart) replaceProcess(ctx context.Context, change *opsv1.AddressChange) error {
	if len(change.Instances)+change.Unchanged == 0 {
		fmt.Fprintf(r.client.Notes, "no instance is registered at %s, so there is nothing to drain\n", r.whole.at)
	} else if err := r.wait.pause(ctx, r.client, change.Callers); err != nil {
		return err
	}
	observe, _ := r.wait.duration(change.Callers)
	before, err := r.checkBeforeCommand(ctx, observe)
	if err != nil {
		return err
	}
	if err := r.runCommand(ctx); err != nil {
		return err
	}
	if limit := r.wait.limit; limit > 0 && time.Since(r.began) > limit {
		fmt.Fprintf(r.client.Notes, "warning: the time limit of %v (--for) expired while your command was running, so the process may have received calls during its shutdown\n", limit)
	}
	if err := r.awaitReturn(ctx, newComeback(before.Instances, int32(r.whole.at.number))); err != nil {
		return err
	}
	return r.endDrain(ctx)
}

// checkBeforeCommand returns the state of the process once nothing objects to stopping it. If a service has come to
// need the process during the wait, it ends the drain.
func (r *restart) checkBeforeCommand(ctx context.Context, observe time.Duration) (state opsv1.Restart, err error) {
	err = r.whole.consent.Change(func(accepted confirm.Accepted) (err error) {
		state, err = r.lookAfterWaits(ctx, observe, accepted)
		if err != nil {
			return err
		}
		found := remote.Objections(state.Objections)
		if err := r.checkHeld(&state, found); err != nil {
			return err
		}
		proxies, err := r.findStaleProxies(ctx)
		if err != nil {
			return err
		}
		return checkOrWarn(r.client, append(found, proxies...), accepted)
	})
	if objected, ok := errors.AsType[*remote.ObjectedError](err); ok && hasKind(objected.Objections, confirm.LastInstance) {
		if err := r.undrain(ctx); err != nil {
			fmt.Fprintf(r.client.Notes, "warning: cannot end the drain: %v\n", err)
		}
	}
	return state, err
}

// checkHeld returns an error unless this restart still holds the drain of the whole process. A process that has
// stopped cannot stay drained, so an objection takes the place of that error.
func (r *restart) checkHeld(state *opsv1.Restart, found []confirm.Objection) error {
	undrained := selectNames(state.Instances, func(i opsv1.RestartInstance) bool { return !i.Drained })
	switch {
	case state.OtherRestart:
		return errTakenOver
	case hasKind(found, confirm.VacantAddress), hasKind(found, confirm.StoppingProcess):
	case len(undrained) > 0:
		return drainEnded(r.client, undrained)
	case !state.Drained:
		return errors.New("the drain ended during the wait, because the process stopped or somebody undrained it")
	}
	return nil
}

// findStaleProxies returns the objections about proxies that still call the process after the wait.
func (r *restart) findStaleProxies(ctx context.Context) (found []confirm.Objection, err error) {
	if r.wait.isSkipped() {
		return nil, nil
	}
	err = r.repeat(ctx, func() error {
		change, err := r.undrainedAt(ctx, r.client, "drain", r.address, r.whole.namespace(r.client))
		found = proxyObjections(&change)
		return err
	})
	return found, err
}

var errTakenOver = errors.New("another `rollcall drain` command is now restarting this process")

// look returns the state of the process. sinceEnd is the time since the command ended; 0 asks for no signs of life.
func (r *restart) look(ctx context.Context, sinceEnd time.Duration) (state opsv1.Restart, err error) {
	err = r.client.Get(ctx, "/restart", remote.Query("address", r.address, "namespace", r.whole.namespace(r.client), "restart", r.id, "ended", sinceEnd.String()), &state)
	return state, err
}

func (r *restart) lookPatiently(ctx context.Context) (state opsv1.Restart, err error) {
	err = r.repeat(ctx, func() error {
		state, err = r.look(ctx, 0)
		return err
	})
	addRestartObjections(&state, r.address)
	return state, err
}

// repeat repeats a request until a server answers it, for at most serverPatience.
func (r *restart) repeat(ctx context.Context, request func() error) error {
	began := time.Now()
	for attempt := 0; ; attempt++ {
		err := request()
		if err == nil || remote.IsRefusal(err) || ctx.Err() != nil || time.Since(began) >= serverPatience {
			return err
		}
		if attempt == 0 {
			fmt.Fprintf(r.client.Notes, "waiting up to %v for a server: %v\n", serverPatience, err)
		}
		if !sleep.For(ctx, restartPoll) {
			return context.Cause(ctx)
		}
	}
}

// runCommand runs the command with the streams of this process.
func (r *restart) runCommand(ctx context.Context) error {
	words := r.whole.command
	fmt.Fprintln(r.client.Notes, "running", table.Printable(strings.Join(words, " ")))
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Env = r.process.Environ
	cmd.Stdin = r.process.Stdin
	cmd.Stdout = r.process.Stdout
	cmd.Stderr = r.process.Stderr
	if locked, ok := cmd.Stderr.(*program.LockedWriter); ok {
		cmd.Stderr = locked.W // a daemon that the command starts must not inherit a pipe that ends with this process
	}
	if r.client.JSON {
		cmd.Stdout = cmd.Stderr
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = stopPatience
	err := cmd.Run()
	r.hasRun = cmd.Process != nil
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%w while your command was running", context.Cause(ctx))
	case err != nil:
		return fmt.Errorf("your command failed: %w", err)
	}
	return nil
}

// awaitReturn waits until the process has registered anew. The command has just ended.
func (r *restart) awaitReturn(ctx context.Context, back *comeback) error {
	ended := time.Now()
	reminded := ended
	notes := r.client.Notes
	fmt.Fprintf(notes, "waiting up to %v until %s has registered again\n", r.startTimeout, r.whole.at)
	for sleep.For(ctx, restartPoll) {
		waited := time.Since(ended)
		// The server counts from the arrival of the request, so a delay lets it accept no earlier heartbeat.
		state, err := r.look(ctx, waited)
		isLate := time.Since(ended) >= r.startTimeout
		hasAnswer := err == nil
		if hasAnswer {
			back.update(state.Instances, waited)
			if back.isComplete(waited) || isLate && back.hasPorts() {
				back.warn(notes)
				return nil
			}
			err = errors.New(back.obstacle())
		}
		switch {
		case remote.IsRefusal(err):
			return err
		case isLate && !hasAnswer:
			return fmt.Errorf("cannot tell whether %s is back after %v (--start-timeout): %w", r.whole.at, r.startTimeout, err)
		case isLate:
			return fmt.Errorf("%s is not back after %v (--start-timeout): %w", r.whole.at, r.startTimeout, err)
		case time.Since(reminded) >= reminderPause:
			reminded = time.Now()
			fmt.Fprintf(notes, "still waiting after %v: %v\n", waited.Round(time.Second), err)
		}
	}
	return fmt.Errorf("%w while waiting for the process to register again", context.Cause(ctx))
}

// undrain ends the drain of this restart.
func (r *restart) undrain(ctx context.Context) error {
	form := remote.Query("address", r.address, "namespace", r.whole.namespace(r.client), "restart", r.id)
	return r.repeat(ctx, func() error {
		return r.client.Submit(ctx, http.MethodPost, "/address/undrain", form, new(opsv1.AddressChange))
	})
}

// endDrain ends the drain of this restart, and says whether the process gets calls.
func (r *restart) endDrain(ctx context.Context) error {
	c := r.client
	if err := r.undrain(ctx); err != nil {
		return err
	}
	after, err := r.lookPatiently(ctx)
	if err != nil {
		return err
	}
	if after.OtherRestart {
		return errTakenOver
	}
	if len(after.Instances) == 0 {
		return fmt.Errorf("%s has registered again, but has since disappeared", r.whole.at)
	}
	if idle := selectNames(after.Instances, func(i opsv1.RestartInstance) bool { return !i.Available }); len(idle) > 0 {
		fmt.Fprintf(c.Notes, "warning: the restart is complete, but %s still gets no calls. The instance is unhealthy, or an operator or a hook has taken it out of traffic; see `%s`\n", describeSome(idle), c.Hint("maintenance", nil))
		return nil
	}
	fmt.Fprintf(c.Notes, "%s is back in traffic\n", r.whole.at)
	return nil
}

// describeDrain says whether the process is still drained. It also works after ctx has ended.
func (r *restart) describeDrain(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastLookTime)
	defer cancel()
	r.client.PreferAnswering(ctx)
	undrain := r.client.Hint("undrain", nil, r.address)
	switch state, err := r.look(ctx, 0); {
	case err != nil:
		return fmt.Sprintf("%s may still be drained; to end the drain: %s", r.whole.at, undrain)
	case state.Drained:
		return fmt.Sprintf("%s is still drained; to end the drain: %s", r.whole.at, undrain)
	case state.OtherRestart:
		return fmt.Sprintf("%s is held by another restart", r.whole.at)
	case slices.ContainsFunc(state.Instances, func(i opsv1.RestartInstance) bool { return i.Drained }):
		return fmt.Sprintf("%s is still drained, but not by this command; see `%s`", r.whole.at, r.client.Hint("maintenance", nil))
	default:
		return fmt.Sprintf("%s is not drained", r.whole.at)
	}
}
