//go:build unix

package transports

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"
)

const (
	// connections is the number of clients. They take turns, atOnce at a time.
	connections = 2000
	atOnce      = 50
	// serverVariable names the server that a child process runs instead of the benchmarks.
	serverVariable = "TRANSPORTS_TEST_SERVER"
)

func TestMain(m *testing.M) {
	name := os.Getenv(serverVariable)
	if name == "" {
		os.Exit(m.Run())
	}
	if err := runServer(name); err != nil {
		fmt.Fprintln(os.Stderr, name+":", err)
		os.Exit(1)
	}
}

// runServer serves on loopback until the standard input ends. It prints its address, and then its usage for each line of input.
func runServer(name string) error {
	serve := map[string]func(net.Listener) error{
		"httpd": serveHTTPD, "net-http": serveNetHTTP, "h2": serveH2, "grpc-go": serveGRPCGo, "grpc-go-tuned": serveTunedGRPCGo,
	}[name]
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println(ln.Addr())
	done := make(chan error, 2)
	go func() { done <- serve(ln) }()
	go func() { done <- reportUsage() }()
	return <-done
}

// usage is what a server has used so far.
type usage struct {
	// before and after are the processor time before and after the collections that measure memory.
	before, after time.Duration
	// memory is the size of the live heap and the stacks, in bytes.
	memory int64
}

func reportUsage() error {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		before := processorTime()
		runtime.GC()
		runtime.GC() // pools keep their content for one collection
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		if _, err := fmt.Println(before, processorTime(), stats.HeapAlloc+stats.StackInuse); err != nil {
			return err
		}
	}
	return nil
}

// processorTime returns the user and system time of this process, in nanoseconds.
func processorTime() int64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for invalid arguments
	return u.Utime.Nano() + u.Stime.Nano()
}

// startServer runs a server in a child process until the benchmark ends.
func startServer(b *testing.B, name string) (address string, used func() usage) {
	self, err := os.Executable()
	check(b, err)
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), serverVariable+"="+name, "GOMAXPROCS=1", "GOGC=100")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	check(b, err)
	out, err := cmd.StdoutPipe()
	check(b, err)
	check(b, cmd.Start())
	b.Cleanup(func() {
		check(b, in.Close())
		check(b, cmd.Wait())
	})
	_, err = fmt.Fscanln(out, &address)
	check(b, err)
	return address, func() (u usage) {
		_, err := io.WriteString(in, "\n")
		check(b, err)
		_, err = fmt.Fscanln(out, &u.before, &u.after, &u.memory)
		check(b, err)
		return u
	}
}

// client makes requests on one connection, one at a time.
type client interface {
	send() error
	// receive reads an answer, and returns an error unless it is the expected one.
	receive() error
}

// measure reports the memory that a server needs for a connection that is idle after a request, and its processor time for a request.
func measure(b *testing.B, server string, connect func(net.Conn) (client, error)) {
	address, used := startServer(b, server)
	empty := used()
	clients := make([]client, connections)
	for i := range clients {
		nc, err := net.Dial("tcp", address)
		check(b, err)
		b.Cleanup(func() { _ = nc.Close() })
		clients[i], err = connect(nc)
		check(b, err)
		check(b, clients[i].send())
		check(b, clients[i].receive())
	}
	idle := used()

	requests := 0
	for b.Loop() {
		turn := clients[requests%connections:][:atOnce]
		for _, c := range turn {
			check(b, c.send())
		}
		for _, c := range turn {
			check(b, c.receive())
		}
		requests += atOnce
	}
	b.ReportMetric(float64((used().before-idle.after).Microseconds())/float64(requests), "cpu-µs/request")
	b.ReportMetric(float64(idle.memory-empty.memory)/connections/1024, "KiB/connection")
	b.ReportMetric(0, "ns/op") // omitted, because it is mostly the client's
}

func check(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}
