//go:build unix

package compat

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

var (
	sdks   = flag.String("sdk", "", `drivers to run, by name and separated by commas, or "all"`)
	binary = flag.String("rollcall", "", "binary to test; built from this checkout if empty")
)

// TestSDKs runs each scenario with each SDK.
// Scenarios run concurrently, as many as -parallel allows, because they wait most of the time.
// With -short, only the short scenarios run.
func TestSDKs(t *testing.T) {
	all := chosen(t)
	bin := rollcall(t)
	t.Run("each", func(t *testing.T) {
		for _, d := range all {
			t.Run(d.name, func(t *testing.T) {
				b := newBench(t, d, bin)
				t.Parallel() // waits until all SDKs are prepared
				b.play(t)
			})
		}
	})
}

// play runs all scenarios with one SDK.
func (b *bench) play(t *testing.T) {
	for _, s := range scenarios() {
		if b.driver.only != nil && !slices.Contains(b.driver.only, s.name) {
			continue
		}
		supported := s.needs == nil || s.needs(b.driver)
		if testing.Short() && !(s.short && supported) {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			if !supported {
				t.Skipf("%s %s", b.driver.name, s.without)
			}
			t.Parallel()
			s.run(t, b)
		})
	}
}

// scenario is a test that runs with each SDK.
type scenario struct {
	name string
	run  func(*testing.T, *bench)
	// short scenarios are part of make check, so they must pass on a busy machine.
	short bool
	// needs reports whether a driver supports the scenario; nil means that all do. without says
	// what the others lack.
	needs   func(*driver) bool
	without string
}

func scenarios() []scenario {
	return []scenario{
		{name: "defaults", short: true, run: defaults},
		{name: "all-fields", run: allFields},
		{name: "update", short: true, run: update, needs: func(d *driver) bool { return d.updates }, without: "has no call to update an instance"},
		{name: "beats", run: beats},
		{name: "changes", short: true, run: changes},
		{name: "change-during-subscription", run: changeDuringSubscription, needs: speaksGRPC, without: noConnection},
		{name: "large", run: large},
		{name: "large-config", run: largeConfig, needs: func(d *driver) bool { return d.configures }, without: "has no configuration client"},
		{name: "compressed", run: compressed, needs: func(d *driver) bool { return d.grpc }, without: "does not use gRPC"},
		{name: "weights", run: weights},
		{
			name: "special-characters", run: specialCharacters, needs: func(d *driver) bool { return !d.unescapedBeats },
			without: "does not escape the metadata in its heartbeats",
		},
		{name: "silence", run: silence, needs: func(d *driver) bool { return !d.grpc }, without: "sends no heartbeats"},
		{name: "paused", run: paused, needs: speaksGRPC, without: noConnection},
		{name: "killed", run: killed, needs: speaksGRPC, without: noConnection},
		{name: "restart", run: restart},
		{name: "data-loss", run: dataLoss},
		{name: "restore", run: restore, needs: func(d *driver) bool { return d.grpc && !d.pollsToo }, without: "polls, and a look-up gets the empty list"},
		{name: "members", run: known(3).members},
		{name: "members-2", run: known(2).members},
		{name: "members-1", run: known(1).members},
		{name: "failover", run: known(3).failover},
		{name: "failover-2", run: known(2).failover},
		{name: "failover-1", run: known(1).failover},
		{name: "joining", run: joining, needs: func(d *driver) bool { return d.name != "rust-0.8" }, without: "tries only one random server at its start"},
		{name: "several", run: several},
		{name: "batch", short: true, run: batch, needs: func(d *driver) bool { return d.batches }, without: "has no batch registration"},
		{name: "shared-address", short: true, run: sharedAddress, needs: func(d *driver) bool { return d.batches }, without: "has no batch registration"},
		{name: "persistent", run: persistent, needs: func(d *driver) bool { return d.persists }, without: "has no persistent instances"},
		{name: "login", run: login, needs: func(d *driver) bool { return d.logsIn }, without: "has no login"},
		{name: "revoked", run: revoked, needs: func(d *driver) bool { return d.logsIn && !d.renewsOnly }, without: "has no login, or logs in again only when its session is about to end"},
		{name: "signed", short: true, run: signed, needs: func(d *driver) bool { return d.signs && !d.unsignedNaming }, without: "has no access keys for naming"},
		{name: "left-over-key", run: leftOverKey, needs: func(d *driver) bool { return d.logsIn && d.signs }, without: "has no login, or no access keys"},
		{name: "cut", run: cut, needs: speaksGRPC, without: noConnection},
		{name: "refused", run: refused, needs: speaksGRPC, without: noConnection},
		{name: "half-open", run: halfOpen, needs: speaksGRPC, without: noConnection},
		{name: "partition", run: partition, needs: speaksGRPC, without: noConnection},
		{name: "slow", run: slow, needs: speaksGRPC, without: noConnection},
		{name: "timeout-in-pause", run: timeouts(pauseProcess), needs: hasTimeout, without: noTimeout},
		{name: "timeout-in-stall", run: timeouts(stallConnection), needs: hasTimeout, without: noTimeout},
		{name: "config", run: config, needs: func(d *driver) bool { return d.configures }, without: "has no configuration client"},
		{name: "config-calls", short: true, run: configCalls, needs: hasConfigCommands, without: noConfigCommands},
		{name: "config-signed", run: configSigned, needs: func(d *driver) bool { return hasConfigCommands(d) && d.signs && !d.unsignedPolls }, without: "does not sign all requests with an access key, or " + noConfigCommands},
		{name: "config-forbidden", run: configForbidden, needs: func(d *driver) bool { return hasConfigCommands(d) && d.logsIn && !d.loopsOnRefusal }, without: "repeats a refused read without a pause, has no login, or " + noConfigCommands},
		{name: "config-sealed", run: configSealed, needs: hasConfigCommands, without: noConfigCommands},
		{name: "config-burst", run: configBurst, needs: hasConfigCommands, without: noConfigCommands},
		{name: "config-idle", run: configIdle, needs: hasConfigCommands, without: noConfigCommands},
		{
			name: "config-cut-off", run: configCutOff, needs: func(d *driver) bool { return listensAgain(d) && !d.staysAfter503 },
			without: "does not try another server after status 503, " + noNewListen,
		},
		{
			name: "config-reconnect", run: configReconnect, needs: func(d *driver) bool { return listensAgain(d) && d.grpc },
			without: noConnection + ", " + noNewListen,
		},
		{name: "config-late-listen", run: configLateListen, needs: func(d *driver) bool { return d.listensLate }, without: "does not delay its listens"},
		{name: "config-members", run: configMembers, needs: listensAgain, without: noNewListen},
		{
			name: "config-rollout", run: configRollout, needs: func(d *driver) bool { return hasConfigCommands(d) && d.grpc },
			without: noConnection + ", or " + noConfigCommands,
		},
		{name: "config-crash-loop", run: configCrashLoop, needs: func(d *driver) bool { return d.name == "go-v2" }, without: "has no second client"},
		{name: "config-fuzzy", run: configFuzzy, needs: func(d *driver) bool { return strings.HasPrefix(d.name, "java-3") }, without: "has no fuzzy watch"},
		{name: "mcp-password", run: mcpCalls(byPassword), needs: hasMCP, without: noMCP},
		{name: "mcp-signed", run: mcpCalls(byAccessKey), needs: hasMCP, without: noMCP},
		{name: "mcp-anonymous", run: mcpAnonymous, needs: hasMCP, without: noMCP},
		{name: "mcp-restart", run: mcpRestart, needs: hasMCP, without: noMCP},
		{name: "mcp-members", run: mcpMembers, needs: hasMCP, without: noMCP},
		{name: "mcp-models", run: mcpModels, needs: hasMCP, without: noMCP},
		{name: "mcp-wrapper-release", run: mcpRelease, needs: hasWrapper, without: noWrapper},
		{name: "mcp-wrapper-password", run: mcpWrapper(byPassword), needs: hasWrapper, without: noWrapper},
		{name: "mcp-wrapper-signed", run: mcpWrapper(byAccessKey), needs: hasWrapper, without: noWrapper},
	}
}

func speaksGRPC(d *driver) bool { return d.grpc }

const noConnection = "does not speak gRPC"

// bench contains the programs that a scenario runs.
type bench struct {
	driver  *driver
	command []string // starts the driver
	bin     string   // the rollcall binary
}

// newBench builds the program of a driver.
func newBench(t *testing.T, d *driver, bin string) *bench {
	t.Helper()
	if tool := d.missing(); tool != "" {
		tooltest.Missing(t, tool)
	}
	return &bench{driver: d, command: d.command(t), bin: bin}
}

// client starts the driver's program against a server.
func (b *bench) client(t *testing.T, s *server, namespace string, env ...string) *client {
	t.Helper()
	c := startClient(t, b.driver.name, b.command, s.addr, namespace, env...)
	if testing.Short() { // the other scenarios kill and cut off providers
		t.Cleanup(s.reportLosses) // before the client is killed
	}
	return c
}

// clientAt starts the driver's program against an address.
func (b *bench) clientAt(t *testing.T, addr, namespace string) *client {
	t.Helper()
	return startClient(t, b.driver.name, b.command, addr, namespace)
}

// chosen returns the drivers that -sdk names.
func chosen(t *testing.T) []*driver {
	t.Helper()
	if *sdks == "" {
		t.Skip("no SDK given: run with -sdk all, or `make compat`")
	}
	all := drivers()
	if *sdks == "all" {
		return all
	}
	var some []*driver
	for name := range strings.SplitSeq(*sdks, ",") {
		i := slices.IndexFunc(all, func(d *driver) bool { return d.name == name })
		if i < 0 {
			t.Fatalf("-sdk: there is no driver %q", name)
		}
		some = append(some, all[i])
	}
	return some
}

// rollcall returns the path of the binary, and builds it if necessary.
func rollcall(t *testing.T) string {
	t.Helper()
	if *binary != "" {
		return *binary
	}
	return processtest.Build(t)
}
