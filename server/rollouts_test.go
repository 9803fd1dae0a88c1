package server_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

const rolloutPath = "/rollcall/v1/config/rollout?dataId=" + ordersConfig

// startRollout starts a rollout in one step, or continues one if content is empty.
func (m *cellMember) startRollout(percent int, hold time.Duration, content string) opsv1.Rollout {
	m.cell.t.Helper()
	return m.askRollout("POST", fmt.Sprintf("%s&steps=%d&hold=%v", rolloutPath, percent, hold), content)
}

func (m *cellMember) rollout() opsv1.Rollout {
	m.cell.t.Helper()
	return m.askRollout("GET", rolloutPath, "")
}

func (m *cellMember) askRollout(method, path, content string) (answer opsv1.Rollout) {
	m.cell.t.Helper()
	if err := json.Unmarshal(m.call(http.StatusOK, method, path, content), &answer); err != nil {
		m.cell.t.Fatal(err)
	}
	return answer
}

// awaitRollout waits until the member reports a state, and checks the code of its reason.
func (m *cellMember) awaitRollout(limit time.Duration, state, code string) {
	c := m.cell
	c.t.Helper()
	var got opsv1.Rollout
	c.within(limit, "the rollout is "+state, func() bool {
		got = m.rollout()
		return got.State == state
	})
	if cmp.Or(got.ReasonCode, new(opsv1.Phrase)).Code != code {
		c.t.Errorf("the reason is %q (%+v), want the code %q", got.Reason, got.ReasonCode, code)
	}
}

func (m *cellMember) reportsUnfinishedRollout() bool {
	return bytes.Contains(m.call(http.StatusOK, "GET", "/rollcall/v1/problems", ""), []byte(`"kind":"rollout-unfinished"`))
}

// wantCanaries checks how many programs have a content, after more time than any rollout here needs.
func (c *cell) wantCanaries(providers []*modelProgram, content string, want int) {
	c.t.Helper()
	time.Sleep(3 * stepHold)
	if got := len(withContent(providers, content)); got != want {
		c.t.Errorf("%d programs have the content %q, want %d", got, content, want)
	}
}

// TestRolloutInServer has the events that need a cluster, a restart or programs. In a cluster, programs and commands
// use the first member, and the last one leads.
func TestRolloutInServer(t *testing.T) {
	for name, tt := range map[string]struct {
		isCluster bool
		check     func(*cell)
	}{
		"the leader is killed":          {true, rolloutOutlastsLeader},
		"the runner is killed":          {true, rolloutIsContinuedElsewhere},
		"the runner is cut off":         {true, cutOffRunnerPromotesNothing},
		"a canary dies meanwhile":       {true, continuedRolloutIsAborted},
		"two members continue":          {true, twoRunnersPromoteOnce},
		"a canary dies in a restart":    {false, restartedServerPromotesNothing},
		"a canary dies in a crash":      {false, crashedServerTestsAgain},
		"a backup with a step returns":  {false, restoredStepIsUnfinished},
		"a takeover is interrupted":     {true, interruptedTakeoverIsAProblem},
		"somebody publishes a hotfix":   {false, overtakenRolloutCannotContinue},
		"a command is rolling out":      {false, commandKeepsItsRollout},
		"a command joins, and is first": {false, commandJoinsRollout},
		"a rollback replaces the step":  {true, rolledBackStepIsAProblem(false)},
		"a rollback revives a step":     {false, rolledBackStepIsAProblem(true)},
		"a command is interrupted":      {true, interruptedCommandIsAProblem},
		"a person chooses a percentage": {false, manualReleaseIsNoProblem},
		"the primary site is lost":      {false, promotedSiteReportsTheStep},
		"the plan outlasts a restart":   {false, continuedRolloutKeepsItsPlan},
		"the plan outlasts a member":    {true, continuedRolloutKeepsItsPlan},
	} {
		c := &cell{row: promise{check: tt.check}, column: circumstance{route: direct, isCluster: tt.isCluster}, kind: programKind{javaModel(), 1}}
		t.Run(name, func(t *testing.T) { peertest.InVirtualTime(t, c.run) })
	}
}

func rolloutOutlastsLeader(c *cell) {
	providers := c.startProviders(4)
	c.members[1].startRollout(25, stepHold, harmlessContent)
	time.Sleep(stepHold - time.Second)
	c.members[2].crash()
	c.members[0].awaitRollout(stepHold+reconnectTime, opsv1.RolloutPromoted, "")
	c.wantCanaries(providers, harmlessContent, 4)
}

// loseRunner starts a rollout, and kills its member in the first step.
func (c *cell) loseRunner() (providers []*modelProgram) {
	providers = c.startProviders(4)
	c.members[1].startRollout(25, stepHold, harmlessContent)
	c.members[0].awaitRollout(0, opsv1.RolloutRunning, "")
	c.members[1].crash()
	c.members[0].awaitRollout(5*time.Second, opsv1.RolloutUnfinished, "rollout-runner-stopped")
	c.within(5*time.Second, "the problem opens", c.members[0].reportsUnfinishedRollout)
	c.wantCanaries(providers, harmlessContent, 1)
	return providers
}

func rolloutIsContinuedElsewhere(c *cell) {
	providers := c.loseRunner()
	c.command("config", "status", ordersConfig).wantOutput("The rollout is unfinished: the server that ran the rollout has stopped.")
	c.members[0].startRollout(50, stepHold, "")
	c.command("config", "status", ordersConfig).wantOutput("The server runs this rollout in steps of 25%, 50%, and watches each for 10s.")
	c.within(2*time.Second, "the problem ends", func() bool { return !c.members[2].reportsUnfinishedRollout() })
	c.members[2].awaitRollout(2*stepHold, opsv1.RolloutPromoted, "")
	c.wantCanaries(providers, harmlessContent, 4)
}

func continuedRolloutIsAborted(c *cell) {
	providers := c.loseRunner()
	withContent(providers, harmlessContent)[0].kill()
	time.Sleep(stepHold)
	c.members[2].startRollout(50, stepHold, "")
	c.members[0].awaitRollout(reconnectGrace, opsv1.RolloutAborted, "rollout-harm")
	c.wantCanaries(providers, harmlessContent, 1)
	c.members[2].restart()
	time.Sleep(stepHold)
	c.members[0].awaitRollout(0, opsv1.RolloutAborted, "rollout-harm")
}

func twoRunnersPromoteOnce(c *cell) {
	providers := c.loseRunner()
	var requests sync.WaitGroup
	for _, m := range []*cellMember{c.members[0], c.members[2], c.members[2]} {
		requests.Go(func() { m.startRollout(50, stepHold, "") })
	}
	requests.Wait()
	c.wantCanaries(providers, harmlessContent, 4)
	if got := c.members[0].rollout(); got.State != opsv1.RolloutPromoted || got.Version != 5 {
		c.t.Errorf("got %+v, want a promotion as version 5, after one version for the new plan and one for its step", got)
	}
}

func cutOffRunnerPromotesNothing(c *cell) {
	providers := c.startProviders(4)
	runner, other := c.members[1], c.members[0]
	runner.startRollout(25, stepHold, harmlessContent)
	for _, m := range []*cellMember{other, c.members[2]} {
		c.network.Cut(runner.cfg.Cluster.Listen, m.cfg.Cluster.Listen)
	}
	other.awaitRollout(5*time.Second, opsv1.RolloutUnknown, "")
	other.awaitRollout(70*time.Second, opsv1.RolloutUnfinished, "rollout-runner-stopped")
	c.network.HealAll()
	c.wantCanaries(providers, harmlessContent, 1)
	other.awaitRollout(0, opsv1.RolloutUnfinished, "rollout-blind")
}

func restartedServerPromotesNothing(c *cell) {
	providers := c.startProviders(4)
	m := c.members[0]
	m.startRollout(25, stepHold, harmlessContent)
	time.Sleep(stepHold / 2)
	m.stop()
	withContent(providers, harmlessContent)[0].kill()
	m.start()
	time.Sleep(stepHold)
	m.awaitRollout(0, opsv1.RolloutUnfinished, "rollout-runner-stopped")
	m.startRollout(25, stepHold, "")
	m.awaitRollout(reconnectTime, opsv1.RolloutAborted, "rollout-harm")
	c.wantCanaries(providers, harmlessContent, 1)
}

// A server that has crashed does not know that the canary has died. So it must test the content on another one.
func crashedServerTestsAgain(c *cell) {
	providers := c.startProviders(4)
	m := c.members[0]
	m.startRollout(25, stepHold, deadlyContent)
	time.Sleep(deadlyDelay / 2)
	m.crash()
	m.start()
	time.Sleep(stepHold)
	m.startRollout(25, stepHold, "")
	m.awaitRollout(reconnectTime+reconnectGrace, opsv1.RolloutAborted, "rollout-harm")
	c.wantUnharmed(providers, 2)
}

func restoredStepIsUnfinished(c *cell) {
	providers := c.startProviders(4)
	m := c.members[0]
	m.startRollout(25, stepHold, harmlessContent)
	backup := c.call("GET", "/rollcall/v1/backup")
	m.awaitRollout(stepHold, opsv1.RolloutPromoted, "")
	m.call(http.StatusOK, "POST", "/rollcall/v1/restore", string(backup))
	m.awaitRollout(0, opsv1.RolloutUnfinished, "rollout-runner-stopped")
	c.within(5*time.Second, "the problem opens", m.reportsUnfinishedRollout)
	c.wantCanaries(providers, harmlessContent, 1)
	c.command("config", "abort", ordersConfig).wantSuccess(0)
	c.within(0, "the problem ends", func() bool { return !m.reportsUnfinishedRollout() })
}

func interruptedTakeoverIsAProblem(c *cell) {
	c.startProviders(4)
	c.members[0].call(http.StatusOK, "PUT", "/rollcall/v1/config/gray?percent=50&dataId="+ordersConfig, harmlessContent)
	c.members[1].startRollout(50, stepHold, "")
	c.members[1].crash()
	c.members[0].awaitRollout(5*time.Second, opsv1.RolloutUnfinished, "rollout-runner-stopped")
	c.within(5*time.Second, "the problem opens", c.members[0].reportsUnfinishedRollout)
}

func overtakenRolloutCannotContinue(c *cell) {
	c.startProviders(4)
	m := c.members[0]
	m.startRollout(25, stepHold, harmlessContent)
	m.call(http.StatusOK, "PUT", "/rollcall/v1/config?dataId="+ordersConfig, "hotfix: true")
	c.within(5*time.Second, "the problem opens", m.reportsUnfinishedRollout)
	c.command("problems").wantOutput("Stop the rollout on the configuration's page, add its change to version 3, and start again.")
}

func commandKeepsItsRollout(c *cell) {
	c.startProviders(4)
	m := c.members[0]
	c.tasks.Go(func() {
		time.Sleep(stepHold * 3 / 4)
		m.call(http.StatusConflict, "POST", rolloutPath, harmlessContent)
		m.awaitRollout(0, opsv1.RolloutManual, "")
		if m.reportsUnfinishedRollout() {
			c.t.Error("the rollout of a command is a problem")
		}
	})
	c.rollOut(25, stepHold, harmlessContent).wantSuccess(2 * stepHold)
}

func commandJoinsRollout(c *cell) {
	providers := c.startProviders(4)
	c.members[0].startRollout(25, time.Hour, harmlessContent)
	c.rollOut(50, stepHold, harmlessContent).wantSuccess(3 * stepHold)
	c.members[0].awaitRollout(0, opsv1.RolloutPromoted, "")
	c.wantCanaries(providers, harmlessContent, 4)
}

func rolledBackStepIsAProblem(isAborted bool) func(*cell) {
	return func(c *cell) {
		c.startProviders(4)
		m := c.members[0]
		m.askRollout("POST", rolloutPath+"&steps=25,50&hold=10s", harmlessContent)
		time.Sleep(stepHold / 2)
		inFirstStep := time.Now().UTC().Format(time.RFC3339)
		time.Sleep(stepHold)
		if isAborted {
			c.command("config", "abort", ordersConfig).wantSuccess(0)
		}
		c.command("config", "rollback", "--to", inFirstStep, "--yes").wantSuccess(0)
		c.within(5*time.Second, "the problem opens", c.members[len(c.members)-1].reportsUnfinishedRollout)
		m.awaitRollout(0, opsv1.RolloutUnfinished, "rollout-unwatched")
		if got := m.askRollout("POST", rolloutPath, ""); !slices.Equal(got.Steps, []int{25, 50}) {
			c.t.Errorf("the rollout continues with the steps %v, want its own", got.Steps)
		}
		m.awaitRollout(3*stepHold, opsv1.RolloutPromoted, "")
	}
}

func interruptedCommandIsAProblem(c *cell) {
	const hold = 3 * time.Minute
	c.startProviders(4)
	other := c.members[2]
	c.tasks.Go(func() {
		for range 70 {
			time.Sleep(2 * time.Second)
			if other.reportsUnfinishedRollout() {
				c.t.Error("the step of a running command is a problem")
			}
		}
	})
	interrupted, cancel := context.WithTimeout(c.ctx, hold-30*time.Second)
	defer cancel()
	run := &commandRun{cell: c}
	run.executeUntil(interrupted, "config", "rollout", "--steps", "25%", "--hold", hold.String(), "-m", "larger", ordersConfig, c.file(harmlessContent))
	c.within(95*time.Second, "the problem opens", other.reportsUnfinishedRollout)
	run = c.command("config", "rollout", ordersConfig, c.file(harmlessContent))
	run.wantSuccess(hold + defaultObserve)
	run.wantOutput("watching them for 3m0s")
	c.wantMessage("larger")
}

func (c *cell) wantMessage(want string) {
	c.t.Helper()
	var got opsv1.Config
	c.get("/rollcall/v1/config?dataId="+ordersConfig, &got)
	if got.Content != harmlessContent || got.Message != want {
		c.t.Errorf("the content %q has the message %q, want the new content with %q", got.Content, got.Message, want)
	}
}

func manualReleaseIsNoProblem(c *cell) {
	c.startProviders(4)
	c.members[0].call(http.StatusOK, "PUT", "/rollcall/v1/config/gray?percent=50&dataId="+ordersConfig, harmlessContent)
	c.wantNoProblem(2 * time.Minute)
}

func promotedSiteReportsTheStep(c *cell) {
	c.startProviders(4)
	c.withFollower(false, func(west *cell) {
		providers := west.startProviders(4)
		m := west.members[0]
		c.members[0].startRollout(50, time.Hour, harmlessContent)
		west.wantNoProblem(stepHold)
		m.awaitRollout(0, opsv1.RolloutManual, "")
		c.members[0].stop()
		west.command("sites", "promote", "--force").wantSuccess(time.Minute)
		west.within(5*time.Second, "the problem opens", m.reportsUnfinishedRollout)
		m.startRollout(50, stepHold, "")
		m.awaitRollout(3*stepHold, opsv1.RolloutPromoted, "")
		west.wantCanaries(providers, harmlessContent, 4)
	})
}

func continuedRolloutKeepsItsPlan(c *cell) {
	c.startProviders(4)
	runner, other := c.members[len(c.members)/2], c.members[0]
	runner.askRollout("POST", rolloutPath+"&steps=25,50,75&hold=20s&message=larger+(pool)", harmlessContent)
	time.Sleep(30 * time.Second)
	runner.crash()
	if runner == other {
		runner.start()
	}
	time.Sleep(stepHold)
	want := func(got opsv1.Rollout, state string, steps ...int) {
		c.t.Helper()
		if got.State != state || got.Percent != 50 || !slices.Equal(got.Steps, steps) || got.HoldMillis != 20_000 {
			c.t.Errorf("got %+v, want %s at 50%% of the steps %v, for 20 s each", got, state, steps)
		}
	}
	want(other.rollout(), opsv1.RolloutUnfinished, 25, 50, 75)
	want(other.askRollout("POST", rolloutPath+"&dryRun=true", ""), opsv1.RolloutPlanned, 25, 50, 75)
	want(other.askRollout("POST", rolloutPath+"&steps=10,80", ""), opsv1.RolloutRunning, 25, 50, 80) // 10 has never run
	other.awaitRollout(time.Minute, opsv1.RolloutPromoted, "")
	c.wantMessage("larger (pool)")
}
