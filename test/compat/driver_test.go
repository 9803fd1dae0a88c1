//go:build unix

package compat

import (
	"os/exec"
	"testing"
	"time"
)

// driver describes a version of an SDK and its features.
type driver struct {
	name string
	// tools are the commands that must be installed.
	tools []string
	// prepare downloads the SDK and builds the driver in dir, which keeps its files between runs. It
	// returns the command of the driver, without the arguments host, port and namespace.
	prepare func(t *testing.T, dir string) []string
	// mcp turns that command into the one of the driver for the SDK's AI service. Without it, no scenario with MCP servers runs.
	mcp func(t *testing.T, command []string) []string

	groups, namespaces, updates bool
	// grpc: the SDK uses gRPC. Its instances are removed with its connection, and need no
	// heartbeats.
	grpc bool
	// redo is how long the SDK may take to register its instances again after an outage; 0 means
	// pollWait.
	redo time.Duration
	// batches, persists and configures: the SDK can register several instances in one call,
	// register persistent instances, and has a configuration client.
	batches, persists, configures bool
	// forgetsBatches: the SDK does not register its batches again on a new connection.
	forgetsBatches bool
	// pollsToo: besides its pushes, the SDK looks up each subscribed service from time to time, and accepts an empty list.
	pollsToo bool
	// logsIn and signs: the SDK can log in with a user, and sign requests with an access key.
	logsIn, signs bool
	// renewsOnly: the SDK logs in again when its session is about to end, but not when the server
	// refuses it.
	renewsOnly bool
	// pushed: the SDK receives pushes, over UDP or its connection. The others only poll.
	pushed bool
	// keepsLast: the SDK ignores an empty list after it has had another one.
	keepsLast bool
	// cluster is the cluster that the SDK uses for instances without one; empty means DEFAULT.
	cluster string
	// lines is the number of log lines per minute that the SDK writes when idle; 0 means at most
	// linesAMinute.
	lines int
	// noClusters: the SDK does not support clusters other than DEFAULT.
	noClusters bool
	// labels: the SDK sends labels of the application in the setup of a configuration connection.
	labels bool
	// unsignedPolls: the SDK does not sign its long polls, so it cannot listen with an access key.
	unsignedPolls bool
	// unsignedNaming: the SDK uses its access key only for configurations.
	unsignedNaming bool
	// unescapedBeats: the SDK does not escape the form of a heartbeat, so & and % in metadata break it, also with Nacos.
	unescapedBeats bool
	// updateRegisters: the SDK updates an instance by registering it again, which replaces all metadata.
	updateRegisters bool
	// loopsOnRefusal: the SDK repeats a forbidden read of a configuration without a pause.
	loopsOnRefusal bool
	// loopsOnRemoval: after a removal, the SDK listens with the md5 of an empty text instead of none, so each poll reports a change.
	loopsOnRemoval bool
	// staysAfter503: the configuration client does not try another server after status 503.
	staysAfter503 bool
	// stallsInRedo: the SDK does not try another server if its server stops between a reconnection
	// and the renewal of its subscriptions.
	stallsInRedo bool
	// listensLate: after a reconnection, the SDK listens to its configurations again only at its next
	// full comparison, which it makes every five minutes.
	listensLate bool
	// missesRemovals: the SDK takes a missing configuration for an error. After a removal, it does
	// not call the listener, and keeps asking for the configuration.
	missesRemovals bool
	// timeout is how long the SDK waits for the answer to a naming call. It is set for the drivers
	// that run the scenarios with timeouts.
	timeout time.Duration
	// only names the scenarios of a driver that cannot run most of them. Such a driver takes no part in TestAcrossSDKs.
	only []string
}

// drivers returns all drivers, each with the version of its SDK.
func drivers() []*driver {
	return []*driver{
		{
			// The SDK of Kratos 2.9.2.
			name: "go-1.0.9", tools: []string{"go"}, prepare: prepareOlderGo("go-v1", "nacos-sdk-go@v1.0.9"), unsignedNaming: true, loopsOnRemoval: true,
			groups: true, namespaces: true, updates: true, pushed: true, keepsLast: true, configures: true, logsIn: true, signs: true, renewsOnly: true,
		},
		{
			name: "go-v1", tools: []string{"go"}, prepare: prepareGo("go-v1"),
			groups: true, namespaces: true, updates: true, pushed: true, keepsLast: true, configures: true, logsIn: true, signs: true, renewsOnly: true,
		},
		{
			// Uses the 0.9 API. Its heartbeats do not contain the cluster.
			name: "node-1.1", tools: []string{"node", "npm"}, prepare: prepareNode("nacos-naming@1.1.2"),
			pushed: true, noClusters: true,
		},
		{
			// Subscribes to the cluster DEFAULT if none is given.
			name: "node-2.6", tools: []string{"node", "npm"}, prepare: prepareNode("nacos@2.6.3"), loopsOnRefusal: true,
			groups: true, namespaces: true, pushed: true, keepsLast: true, noClusters: true, configures: true, logsIn: true, signs: true,
		},
		{
			// Writes two lines for each call, and polls every 2 s. It sends user and password with
			// look-ups and heartbeats, but not with registrations.
			name: "python-0.1", tools: []string{"python3"}, prepare: preparePython("0.1.14", "driver.py"), unsignedPolls: true, lines: 180,
			groups: true, namespaces: true, updates: true, cluster: "None", configures: true, signs: true,
		},
		{
			// If an instance has no cluster, its heartbeats create another one in DEFAULT.
			name: "python-1.0", tools: []string{"python3"}, prepare: preparePython("1.0.0", "driver.py"), unsignedPolls: true,
			groups: true, namespaces: true, updates: true, cluster: "None", configures: true, logsIn: true, signs: true, renewsOnly: true,
		},
		{
			name: "java-0.9", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("0.9.0", "v09"), staysAfter503: true,
			namespaces: true, pushed: true, keepsLast: true, configures: true,
		},
		{
			name: "java-1.1", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("1.1.4", "v1"),
			groups: true, namespaces: true, updates: true, pushed: true, keepsLast: true, configures: true,
		},
		{
			name: "java-1.2.0", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("1.2.0", "v1"), unescapedBeats: true,
			groups: true, namespaces: true, updates: true, pushed: true, configures: true, logsIn: true, signs: true, renewsOnly: true,
		},
		{
			// The SDK of Spring Cloud Alibaba 2.2.2. It sends plain forms with Content-Encoding: gzip, and its
			// configuration client announces gzip but cannot read it.
			name: "java-1.3", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("1.3.2", "v1"),
			groups: true, namespaces: true, updates: true, pushed: true, configures: true, logsIn: true, signs: true, renewsOnly: true,
		},
		{
			name: "java-1.4", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("1.4.8", "v1"),
			groups: true, namespaces: true, updates: true, pushed: true, configures: true, logsIn: true, signs: true, renewsOnly: true,
		},
		{
			// The SDK of dubbo-go 3.3.1. It registers and subscribes once on each connection. After a
			// timeout, its other calls fail inside the client until a health check has passed.
			name: "go-2.2.5", tools: []string{"go"}, prepare: prepareOlderGo("go-v2", "nacos-sdk-go/v2@v2.2.5"), updateRegisters: true, keepsLast: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true,
			logsIn: true, signs: true, renewsOnly: true, listensLate: true, missesRemovals: true, timeout: 5 * time.Second,
		},
		{
			// The first Go SDK that repeats its registrations and subscriptions after a timeout.
			name: "go-2.2.7", tools: []string{"go"}, prepare: prepareOlderGo("go-v2", "nacos-sdk-go/v2@v2.2.7"), updateRegisters: true, labels: true, keepsLast: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true,
			logsIn: true, signs: true, renewsOnly: true, listensLate: true, missesRemovals: true, timeout: 5 * time.Second,
		},
		{
			name: "go-v2", tools: []string{"go"}, prepare: prepareGo("go-v2"), updateRegisters: true, labels: true, keepsLast: true, timeout: 5 * time.Second,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true, logsIn: true, signs: true, renewsOnly: true,
		},
		{
			// Registers and subscribes once on each connection, and fails to repeat a batch. It sends the same version as 2.0.11.
			name: "python-2.0.9", tools: []string{"python3"}, prepare: preparePython("2.0.9", "driver2.py"), timeout: 3 * time.Second,
			groups: true, namespaces: true, pushed: true, grpc: true, batches: true, forgetsBatches: true, configures: true, keepsLast: true, redo: 45 * time.Second,
			only: []string{"large", "large-config", "restart", "timeout-in-pause", "timeout-in-stall"},
		},
		{
			// Does not notice the end of its stream. Its gRPC library reconnects by itself, and the
			// second health check after that, 5 to 10 s later, tells the SDK that it is not
			// registered. It checks every 30 s what it must register again.
			name: "python-2.0", tools: []string{"python3"}, prepare: preparePython("2.0.11", "driver2.py"), updateRegisters: true, labels: true, keepsLast: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true, logsIn: true, signs: true, renewsOnly: true,
			redo: 45 * time.Second,
		},
		{
			// Checks every 30 s what it must register again.
			name: "python-3.2", tools: []string{"python3"}, prepare: preparePython("3.2.0", "driver2.py"), updateRegisters: true, labels: true, keepsLast: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true, logsIn: true, signs: true, renewsOnly: true,
			redo: 40 * time.Second, mcp: pythonMCP,
		},
		{
			// Registers and subscribes once on each connection. It would fail the scenarios with timeouts,
			// because it does not cancel a call that it gives up, so the server does not learn of the timeout.
			name: "java-2.0.2", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("2.0.2", "v1"), pollsToo: true,
			groups: true, namespaces: true, pushed: true, grpc: true, configures: true,
			only: []string{"large", "large-config", "restart"},
		},
		{
			name: "java-2.1", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("2.1.2", "v2"), renewsOnly: true, pollsToo: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true, logsIn: true, signs: true,
		},
		{
			name: "java-2.5", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("2.5.1", "v2"), labels: true, timeout: 3 * time.Second,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true, logsIn: true, signs: true,
		},
		{
			name: "java-3.0", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("3.0.3", "v2"), labels: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true, logsIn: true, signs: true,
		},
		{
			name: "java-3.1", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("3.1.1", "v2"), labels: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true, logsIn: true, signs: true,
		},
		{
			name: "java-3.2", tools: []string{"mvn", "javac", "java"}, prepare: prepareJava("3.2.1", "v2", "mcp"), mcp: javaMCP, labels: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true, logsIn: true, signs: true,
		},
		{
			name: "rust-0.8", tools: []string{"cargo"}, prepare: prepareRust("rust"), updateRegisters: true, stallsInRedo: true, keepsLast: true,
			groups: true, namespaces: true, updates: true, pushed: true, grpc: true, batches: true, persists: true, configures: true,
			redo: 30 * time.Second,
		},
		{
			// The client of r-nacos. Its health check is ServerCheckRequest, and it answers no probe. Its listeners
			// hear only of new and removed addresses. It renews its subscriptions without their namespace.
			name: "rust-rnacos-0.3", tools: []string{"cargo"}, prepare: prepareRust("rust-rnacos"),
			groups: true, pushed: true, grpc: true, configures: true,
			only: []string{
				"all-fields", "beats", "large", "large-config", "special-characters", "paused", "killed",
				"restart", "data-loss", "cut", "refused", "members", "failover", "change-during-subscription",
			},
		},
	}
}

// missing returns a tool that is not installed, or an empty text.
func (d *driver) missing() string {
	for _, tool := range d.tools {
		if _, err := exec.LookPath(tool); err != nil {
			return tool
		}
	}
	return ""
}
