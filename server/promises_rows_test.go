package server_test

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// The figures of the manual.
const (
	// problems.md
	reconnectGrace = 8 * time.Second  // before a command gives up on a client
	alertDelay     = 10 * time.Second // before an empty service is critical
	warningDelay   = time.Minute      // before lost processes are a warning
	// deploy.md
	drainPatience = 2 * time.Minute // for an awaited instance
	// cluster-failures.md
	reconnectTime    = 45 * time.Second
	unhealthyAfter   = 15 * time.Second
	removedAfter     = 30 * time.Second
	loopWaits        = 3  // make a crash loop
	trustedLoopWaits = 10 // the same behind a trusted proxy
)

const (
	// pollSlack is added to each limit, because servers, commands and the test look only about once a second.
	pollSlack = 3 * time.Second
	// stepHold is how long commands watch a version. It is shorter than most deadlines.
	stepHold = 10 * time.Second
	// brokenLifetime is how long a broken release runs.
	brokenLifetime = 3 * time.Second
)

// deadline returns how long the manual lets the instances of crashed programs stay listed.
func (c *cell) deadline() time.Duration {
	switch {
	case c.column.followsRestart:
		return c.kind.sdk.restartDeadline
	case c.hasGateway():
		return c.kind.sdk.proxyDeadline
	}
	return 0
}

// blameLimit returns how long a command may take to fail for a deadly version.
func (c *cell) blameLimit() time.Duration { return deadlyDelay + c.deadline() + reconnectGrace }

// alertLimit returns how long the alert for a service may take after its last crash.
func (c *cell) alertLimit() time.Duration {
	if c.column.followsRestart {
		return reconnectTime + alertDelay
	}
	return c.deadline() + alertDelay
}

func deadlyVersionStopsRollout(c *cell) {
	providers := c.startProviders(4)
	c.rollOut(25, stepHold, deadlyContent).wantFailure(c.blameLimit(), "rolled back")
	c.wantUnharmed(providers, 3)
}

// Most connections of the providers' address end here, as if a proxy had stopped.
func deadlyVersionStopsApplyInSteps(c *cell) {
	providers := c.startProviders(4)
	c.apply(deadlyContent, "--steps", "75%", "--hold", stepHold.String()).wantFailure(c.blameLimit(), "rolled back")
	c.wantUnharmed(providers, 1)
}

func deadlyVersionFailsPublish(c *cell) {
	c.startProviders(2)
	c.command("config", "publish", "--wait", ordersConfig, c.file(deadlyContent)).wantFailure(c.blameLimit(), "config rollback")
}

func deadlyVersionFailsApply(c *cell) {
	c.startProviders(2)
	c.apply(deadlyContent, "--wait").wantFailure(c.blameLimit(), "config rollback")
}

// This is the loop of deploy.md. Its first command may succeed, because the release registers before it crashes.
func deploymentKeepsLastProcess(c *cell) {
	providers := c.startProviders(2)
	c.deploy(providers[0], brokenLifetime)
	patience := c.deadline()
	if c.column.followsRestart && c.row.restartAfter > 0 { // the member's restart excuses each wait
		patience = drainPatience
	}
	c.deploy(providers[1], brokenLifetime).wantFailure(c.kind.sdk.drainWait+patience, "command was not run")
	c.wantUnharmed(providers, 1)
	c.within(0, "callers get the last good process", func() bool { return c.lookUp(ordersService)[providers[1].addresses.registered] })
}

func outageIsReported(c *cell) {
	for _, p := range c.startProviders(2) {
		p.kill()
	}
	c.within(c.alertLimit(), "the outage is reported", c.isReportedDown)
}

// crashLoopIsReported returns the check for a number of programs that always crash together.
func crashLoopIsReported(programs int) func(*cell) {
	return func(c *cell) {
		providers := c.startProviders(programs)
		for _, p := range providers {
			p.kill()
		}
		time.Sleep(c.row.restartAfter)
		for _, p := range providers {
			p.start(brokenLifetime)
		}
		crashes := loopWaits
		if programs > 1 && providers[0].addresses.via == proxyAddress {
			crashes = trustedLoopWaits
		}
		period := c.row.restartAfter + brokenLifetime
		c.within(time.Duration(crashes-1)*period+c.alertLimit(), "the crash loop is reported", c.isReportedDown)
	}
}

// The instance expires while the server may be waiting for crashed providers.
func silentInstanceExpires(c *cell) {
	for _, p := range c.startProviders(2) {
		p.kill()
	}
	const register = "/nacos/v1/ns/instance?serviceName=silent&port=80&ip="
	c.call("POST", register+"10.9.0.1")
	// Without a healthy instance, the protect threshold would list the unhealthy one as healthy.
	c.call("POST", register+"10.9.0.2&metadata=preserved.heart.beat.timeout%3D600000,preserved.ip.delete.timeout%3D600000")
	isHealthy := func() bool { return c.lookUp("silent")["10.9.0.1"] }
	c.within(0, "the silent instance is healthy", isHealthy)
	c.within(unhealthyAfter, "the silent instance is unhealthy", func() bool { return !isHealthy() })
	c.within(removedAfter-unhealthyAfter, "the silent instance is removed", func() bool { return len(c.lookUp("silent")) == 1 })
}

func timedDrainEnds(c *cell) {
	const limit = 10 * time.Second
	drained := c.startProviders(2)[0]
	isListed := func() bool { return c.lookUp(ordersService)[drained.addresses.registered] }
	c.command("drain", "--for", limit.String(), "--wait", "0s", drained.address()).wantSuccess(0)
	c.within(0, "the drain begins", func() bool { return !isListed() })
	c.within(limit, "the drain ends", isListed)
}

// harmlessLimit returns how long a command may take that watches for a time, waits for the clients, and watches again.
func harmlessLimit(watch time.Duration) time.Duration { return watch + reconnectTime + watch }

func reconnectionBlamesNoVersion(c *cell) {
	c.startProviders(2)
	c.reconnectAll(deadlyDelay)
	c.command("config", "publish", "--wait", "--observe", stepHold.String(), ordersConfig, c.file(harmlessContent)).
		wantSuccess(harmlessLimit(stepHold))
	c.wantNoProblem(alertDelay)
}

func reconnectionStopsNoRollout(c *cell) {
	providers := c.startProviders(4)
	c.reconnectAll(stepHold / 2)
	canaries := make(chan []*modelProgram, 1)
	time.AfterFunc(stepHold/4, func() { canaries <- withContent(providers, harmlessContent) })
	run := &commandRun{cell: c, onPromotion: func() {
		for _, p := range <-canaries {
			if p.listener.Load() == nil {
				c.t.Errorf("the version was promoted while the canary %s was away", p.addresses.own)
			}
		}
	}}
	run.rollOut(50, stepHold, harmlessContent)
	run.wantSuccess(harmlessLimit(stepHold))
	run.wantOutput(" promoted ")
	c.within(0, "all providers have the new version", func() bool { return len(withContent(providers, harmlessContent)) == len(providers) })
}

// The other process is still away when the first command's wait ends.
func reconnectionRefusesNoRestart(c *cell) {
	providers := c.startProviders(2)
	c.reconnectAll(c.kind.sdk.drainWait - 2*time.Second)
	for _, p := range providers {
		c.deploy(p, forever).wantSuccess(harmlessLimit(c.kind.sdk.drainWait))
	}
}

func reconnectionOpensNoProblem(c *cell) {
	c.startProviders(2)
	c.reconnectAll(0)
	c.wantNoProblem(warningDelay + alertDelay)
}

// file returns the path of a file with a content of the providers' configuration, in a folder of its own.
func (c *cell) file(content string) string {
	path := filepath.Join(c.t.TempDir(), ordersConfig)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

func (c *cell) apply(content string, flags ...string) *commandRun {
	args := []string{"config", "apply", "--source", "shop", "--group", defaultGroup, filepath.Dir(c.file(content))}
	return c.command(append(args, flags...)...)
}

// deploy drains a program, and replaces it with a release that crashes after a lifetime.
func (c *cell) deploy(p *modelProgram, lifetime time.Duration) *commandRun {
	run := &commandRun{cell: c, script: func() {
		p.terminate()
		p.start(lifetime)
	}}
	run.execute("drain", "--wait", c.kind.sdk.drainWait.String(), p.address(), "--", "echo", scriptMark)
	return run
}

// wantUnharmed checks how many programs have never crashed. It first gives a deadly version or release the time to act.
func (c *cell) wantUnharmed(programs []*modelProgram, want int) {
	c.t.Helper()
	time.Sleep(brokenLifetime + pollSlack)
	got := 0
	for _, p := range programs {
		if !p.hasCrashed.Load() {
			got++
		}
	}
	if got != want {
		c.t.Errorf("%d of %d programs are unharmed, want %d", got, len(programs), want)
	}
}

func (c *cell) isReportedDown() bool {
	return slices.ContainsFunc(c.problems(), func(p opsv1.Problem) bool { return p.Kind == "service-down" })
}

func (c *cell) wantNoProblem(during time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(during); time.Now().Before(end); time.Sleep(2 * time.Second) {
		if open := c.problems(); len(open) > 0 {
			c.t.Fatalf("the problem %s is open: %+v", open[0].ID, open[0].ProblemTexts)
		}
	}
}

// within ends the cell unless a condition comes to hold within a limit of the manual.
func (c *cell) within(limit time.Duration, what string, holds func() bool) {
	c.t.Helper()
	began := time.Now()
	for !holds() {
		if time.Since(began) >= limit+pollSlack {
			c.t.Fatalf("not within %v: %s", limit, what)
		}
		time.Sleep(time.Second)
	}
	c.logf("%s after %v", what, time.Since(began))
}
