package cluster

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
)

// memberConfig is the environment variable that makes the test binary a member: its
// settings as JSON.
const memberConfig = "ROLLCALL_TEST_MEMBER"

func TestMain(m *testing.M) {
	if text := os.Getenv(memberConfig); text != "" {
		os.Exit(serve(text))
	}
	os.Exit(m.Run())
}

// settings are those of one member.
type settings struct {
	IP, Dir, Secret string
	Port            int    // for clients
	Advertise       string // the address for other members; empty for clusterAddress
	Join            []string
	Expect          int
}

// address is where clients reach the member. SDKs add 1000 to the port for gRPC.
func (s *settings) address() string { return net.JoinHostPort(s.IP, strconv.Itoa(s.Port)) }

// clusterAddress is where other members reach the member.
func (s *settings) clusterAddress() string { return net.JoinHostPort(s.IP, strconv.Itoa(s.Port+2000)) }

// serve runs a member until SIGTERM or the end of the parent. It writes a line when the
// member is ready.
func serve(text string) int {
	var own settings
	if err := json.Unmarshal([]byte(text), &own); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	net.DefaultResolver = fixedResolver(net.ParseIP(own.IP)) // see links
	cfg := server.DefaultConfig()
	cfg.Listen, cfg.UDP.Host, cfg.DataDir = []string{own.address()}, own.IP, own.Dir
	cfg.Cluster = server.ClusterConfig{
		Listen: own.clusterAddress(), Advertise: own.Advertise, Secret: own.Secret, Join: own.Join, Expect: own.Expect,
	}
	s, err := server.New(cfg, slog.New(slog.NewTextHandler(os.Stderr, nil)).With("ip", own.IP))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	go func() { // its end is that of the process
		<-s.Ready()
		fmt.Println("ready")
		_, _ = io.Copy(io.Discard, os.Stdin) // ends with the parent
		cancel()
	}()
	if err := s.Run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// member is one server of a cluster, in a process of its own. Its address and its data
// directory outlive the process.
type member struct {
	settings
	log   string // the file with what it logs
	cmd   *exec.Cmd
	alive io.Closer // its standard input
	ready chan error
}

// newCluster starts a cluster of n members and waits until all are ready. They are
// killed with the test; if it fails, their logs are shown.
func newCluster(t *testing.T, n int) []*member {
	t.Helper()
	members := prepareMembers(t, n)
	startCluster(t, members)
	return members
}

// prepareMembers returns n members that do not run yet.
func prepareMembers(t *testing.T, n int) []*member {
	t.Helper()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("secret of this test ", 2)), 0o600); err != nil {
		t.Fatal(err)
	}
	network, port := freeNetwork(t)
	var members []*member
	for i := range n {
		m := &member{settings: settings{IP: fmt.Sprint(network, i+1), Port: port, Dir: t.TempDir(), Secret: secret, Expect: n}}
		m.log = filepath.Join(t.TempDir(), "log")
		members = append(members, m)
	}
	return members
}

func startCluster(t *testing.T, members []*member) {
	t.Helper()
	var join []string
	for _, m := range members {
		join = append(join, cmp.Or(m.Advertise, m.clusterAddress()))
	}
	for _, m := range members {
		m.Join = join
		m.run(t)
	}
	for _, m := range members {
		m.await(t)
	}
}

// run starts a member for the first time. It is killed at the end of the test.
func (m *member) run(t *testing.T) {
	t.Helper()
	m.start(t)
	t.Cleanup(func() {
		m.stop(t, syscall.SIGKILL)
		if t.Failed() {
			text, err := os.ReadFile(m.log)
			t.Logf("log of %s (%v):\n%s", m.IP, err, text)
		}
	})
}

// freeNetwork returns the first three numbers of loopback addresses that nobody uses, and
// a port that is free there even if another server listens on all addresses.
func freeNetwork(t *testing.T) (network string, port int) {
	t.Helper()
	for range 100 {
		network, port = fmt.Sprintf("127.%d.%d.", 1+rand.N(254), rand.N(256)), 10000+rand.N(20000)
		l, err := net.Listen("tcp", net.JoinHostPort(network+"1", strconv.Itoa(port)))
		if err == nil {
			_ = l.Close()
			return network, port
		}
	}
	t.Fatal("no loopback address is free")
	return "", 0
}

// start starts the process. [member.await] waits until it is ready.
func (m *member) start(t *testing.T) {
	t.Helper()
	text, err := json.Marshal(m.settings)
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.OpenFile(m.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	m.cmd = exec.Command(os.Args[0])
	m.cmd.Env = append(os.Environ(), memberConfig+"="+string(text))
	m.cmd.Stderr = log
	if m.alive, err = m.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	stdout, err := m.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := m.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ready := make(chan error, 1)
	m.ready = ready
	go func() {
		_, err := bufio.NewReader(stdout).ReadString('\n')
		ready <- err
	}()
}

// await waits until the member is ready.
func (m *member) await(t *testing.T) {
	t.Helper()
	if err := <-m.ready; err != nil {
		t.Fatalf("member %s did not start: %v", m.IP, err)
	}
}

// signal sends a signal to the process.
func (m *member) signal(t *testing.T, s os.Signal) {
	t.Helper()
	if err := m.cmd.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// stop ends the process with a signal and waits for it.
func (m *member) stop(t *testing.T, s syscall.Signal) {
	t.Helper()
	if m.cmd == nil {
		return
	}
	if err := m.cmd.Process.Signal(s); err != nil {
		t.Error(err)
	}
	if err := m.cmd.Wait(); err != nil && s != syscall.SIGKILL {
		t.Errorf("member %s ended with %v", m.IP, err)
	}
	_ = m.alive.Close()
	m.cmd = nil
}
