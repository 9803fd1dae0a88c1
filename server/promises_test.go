package server_test

import (
	"fmt"
	"runtime/debug"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
	"github.com/rollcall-registry/rollcall/test/seedtest"
)

// The table of promises checks each promise of the manual (a row) in each circumstance (a column), for each kind of
// program. A cell runs real servers and real commands in virtual time, and sees only what an operator sees. The
// programs and their SDKs are models. With -v, a cell prints what happens:
//
//	go test ./server -v -run 'TestPromises/outage/nat/python-2'
//
// The cells below TestPromises/day repeat the main promises against the background of an [ordinaryDay]. Those
// below TestPromises/slow have versions whose crashes resemble such a day.

// promise is a row of the table.
type promise struct {
	name  string
	check func(*cell)
	// restartAfter is how long a crashed program stays down; 0 for ever.
	restartAfter time.Duration
	// reconnects is true if check calls [cell.reconnectAll].
	reconnects bool
	// rollsOut is true if check calls [cell.rollOut]. Such a row also runs below TestPromises/server, with the server as the runner.
	rollsOut bool
}

func promises() []promise {
	const atOnce = 500 * time.Millisecond
	return []promise{
		{name: "deadly-rollout", check: deadlyVersionStopsRollout, rollsOut: true},
		{name: "deadly-rollout-supervised", check: deadlyVersionStopsRollout, rollsOut: true, restartAfter: atOnce},
		{name: "deadly-publish", check: deadlyVersionFailsPublish},
		{name: "deadly-publish-supervised", check: deadlyVersionFailsPublish, restartAfter: atOnce},
		{name: "deadly-apply", check: deadlyVersionFailsApply},
		{name: "deadly-apply-supervised", check: deadlyVersionFailsApply, restartAfter: atOnce},
		{name: "deadly-steps", check: deadlyVersionStopsApplyInSteps},
		{name: "deadly-steps-supervised", check: deadlyVersionStopsApplyInSteps, restartAfter: atOnce},
		{name: "deadly-release", check: deploymentKeepsLastProcess},
		{name: "deadly-release-supervised", check: deploymentKeepsLastProcess, restartAfter: atOnce},
		{name: "outage", check: outageIsReported},
		{name: "crash-loop-slow", check: crashLoopIsReported(1), restartAfter: 25 * time.Second},
		{name: "crash-loop-quick", check: crashLoopIsReported(1), restartAfter: atOnce},
		{name: "joint-crash-loop-slow", check: crashLoopIsReported(2), restartAfter: 25 * time.Second},
		{name: "joint-crash-loop-quick", check: crashLoopIsReported(2), restartAfter: atOnce},
		{name: "silent-instance", check: silentInstanceExpires},
		{name: "timed-drain", check: timedDrainEnds},
		{name: "harmless-publish", check: reconnectionBlamesNoVersion, reconnects: true},
		{name: "harmless-rollout", check: reconnectionStopsNoRollout, rollsOut: true, reconnects: true},
		{name: "harmless-release", check: reconnectionRefusesNoRestart, reconnects: true},
		{name: "harmless-reconnection", check: reconnectionOpensNoProblem, reconnects: true},
	}
}

// circumstance is a column of the table.
type circumstance struct {
	name  string
	route route
	// isCluster runs three members even if none of them restarts.
	isCluster bool
	// isBusy makes the servers short of processor time.
	isBusy bool
	// followsRestart restarts a member of a cluster just before the programs start.
	followsRestart bool
	// neighbour is the number of services of another application, which is in a crash loop behind a NAT address of its own.
	neighbour int
}

func circumstances() []circumstance {
	return []circumstance{
		{name: "direct", route: direct},
		{name: "second-address", route: withSecondAddress},
		{name: "nat", route: behindNAT},
		{name: "proxy", route: behindProxy},
		{name: "member-restart", route: direct, followsRestart: true},
		{name: "busy", route: behindNAT, isBusy: true},
		{name: "neighbour", route: behindNAT, neighbour: 30},
		{name: "busy-neighbour", route: behindNAT, isBusy: true, neighbour: 1},
	}
}

// programKind is a variant of each cell.
type programKind struct {
	sdk sdkModel
	// connections is the number of connections for services. Spring Cloud with Dubbo has two.
	connections int
}

func programKinds() []programKind {
	return []programKind{{javaModel(), 1}, {javaModel(), 2}, {pythonModel(), 1}, {pythonModel(), 2}}
}

func TestPromises(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // saves much processor time
	stride := cellStride()
	count := 0
	var inServer []func()
	var run func(prefix string, c *cell)
	run = func(prefix string, c *cell) {
		if c.row.rollsOut && !c.serverRollsOut {
			inServer = append(inServer, func() {
				run("server/"+prefix, &cell{row: c.row, column: c.column, kind: c.kind, day: c.day, serverRollsOut: true})
			})
		}
		count++
		if count%stride == 0 {
			name := fmt.Sprintf("%s%s/%s/%s-%d", prefix, c.row.name, c.column.name, c.kind.sdk.name, c.kind.connections)
			t.Run(name, func(t *testing.T) { peertest.InVirtualTime(t, c.run) })
		}
	}
	for _, row := range promises() {
		for _, column := range circumstances() {
			for _, kind := range programKinds() {
				run("", &cell{row: row, column: column, kind: kind})
			}
		}
	}
	for _, day := range ordinaryDays() {
		for _, row := range dailyPromises() {
			for _, c := range day.cells(row) {
				run("day/"+day.name+"/", c)
			}
		}
	}
	for _, row := range slowDeaths() {
		for _, c := range (ordinaryDay{}).cells(row) {
			run("slow/", c)
		}
	}
	for _, runAgain := range inServer {
		runAgain()
	}
}

// cellStride returns the distance between the cells that run. A prime number reaches all columns and kinds.
func cellStride() int {
	switch {
	case seedtest.Count(2) == 1: // with the race detector
		return 31
	case testing.Short():
		return 11
	}
	return 1
}
