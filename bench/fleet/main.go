// Command fleet loads Nacos-compatible servers with a large fleet of Dubbo and Spring
// applications, and reports what that costs and what the clients see. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

type options struct {
	servers        []netip.AddrPort
	user, password string
	oneLogin, gzip bool
	scale          float64
	oldGoShare     float64
	seed           uint64
	hotSize        int
	rounds         int
	kills          int
	grpcOffset     uint
	faults         []fault
	lastCommand    string

	startTime, restTime, watchTime, patience time.Duration
}

type fault struct{ name, command string }

func main() {
	var o options
	servers := flag.String("servers", "127.0.0.1:8848", "HTTP addresses on loopback, with commas")
	flag.UintVar(&o.grpcOffset, "grpc-offset", 1000, "what is added to an HTTP port to get the gRPC port")
	pids := flag.String("pids", "", "process IDs of the servers, or files that have them, with commas")
	names := flag.String("phases", "start,rest,redeploy,stall,publish,fault", "phases in their order; start always runs first")
	flag.StringVar(&o.user, "user", "", "user name; without it, nobody logs in")
	flag.StringVar(&o.password, "password", "", "password of the user")
	flag.BoolVar(&o.oneLogin, "one-login", false, "share one token, instead of two logins for each process")
	flag.BoolVar(&o.gzip, "gzip", true, "announce gzip, as the Java SDK does")
	flag.Float64Var(&o.scale, "scale", 0.2, "size of the fleet; 1 is 10,000 processes with 100,000 instances")
	flag.Float64Var(&o.oldGoShare, "old-go", 0, "share of the processes that repeat no call after a timeout, like the Go SDK 2.2.5; from 0 to 1")
	flag.Uint64Var(&o.seed, "seed", 1, "seed for contents, subscriptions and the order of starts")
	flag.IntVar(&o.hotSize, "hot", 0, "instances of the hot service (default 400, and fewer below scale 0.2)")
	flag.IntVar(&o.rounds, "rounds", 8, "batches of a redeployment")
	flag.IntVar(&o.kills, "kill", 4, "providers that stop during each fault, without deregistering")
	flag.DurationVar(&o.startTime, "start", 30*time.Second, "time within which all processes start")
	flag.DurationVar(&o.restTime, "rest", time.Minute, "length of the phase rest")
	flag.DurationVar(&o.watchTime, "watch", time.Minute, "how long to watch after the command of a fault")
	flag.DurationVar(&o.patience, "patience", 90*time.Second, "how long to wait for the fleet to be complete")
	flag.StringVar(&o.lastCommand, "then", "", "shell `command` to run after the last phase, while the fleet is still connected")
	flag.Func("fault-cmd", "`name=command`: a phase that runs this shell command; may be repeated", func(s string) error {
		name, command, ok := strings.Cut(s, "=")
		if !ok || strings.Contains(name, " ") {
			name, command = "fault", s
		}
		o.faults = append(o.faults, fault{name, command})
		return nil
	})
	flag.Parse()

	for s := range strings.SplitSeq(*servers, ",") {
		server, err := netip.ParseAddrPort(s)
		if err != nil || !server.Addr().Is4() || !server.Addr().IsLoopback() {
			fatal(fmt.Errorf("%q is not a loopback address with a port, such as 127.0.0.1:8848", s))
		}
		o.servers = append(o.servers, server)
	}
	if o.scale < 0.01 || o.scale > 2 || o.hotSize < 0 {
		fatal(errors.New("-scale must be from 0.01 to 2, and -hot not negative"))
	}
	if o.oldGoShare < 0 || o.oldGoShare > 1 {
		fatal(fmt.Errorf("-old-go is %v, but must be from 0 to 1", o.oldGoShare))
	}
	if err := run(newFleet(o), strings.Split(*names, ","), strings.FieldsFunc(*pids, func(r rune) bool { return r == ',' })); err != nil {
		fatal(err)
	}
}

func fatal(err error) {
	fmt.Fprintln(os.Stderr, "fleet:", err)
	os.Exit(1)
}

func run(f *fleet, names, pids []string) error {
	phases, err := f.phasesNamed(names)
	if err != nil {
		return err
	}
	if err := f.prepare(context.Background()); err != nil {
		return err
	}
	meters := []*meter{startMeter(strconv.Itoa(os.Getpid()))}
	for _, pid := range pids {
		meters = append(meters, startMeter(pid))
	}

	var results []result
	var failed []string
	for _, p := range phases {
		r, ok := measure(f, p, meters)
		fmt.Println("RESULT", r)
		results = append(results, r)
		if !ok {
			failed = append(failed, p.name)
		}
	}
	printTable(results)
	f.record.Keep(len(failed) > 0, logf)
	if len(failed) > 0 {
		return fmt.Errorf("lists were wrong or stayed incomplete in: %s", strings.Join(failed, ", "))
	}
	if f.lastCommand != "" {
		return runShell(f.lastCommand)
	}
	return nil
}

// A result has names and values in the order in which they are printed.
type result [][2]string

func (r result) String() string {
	var parts []string
	for _, pair := range r {
		parts = append(parts, pair[0]+"="+pair[1])
	}
	return strings.Join(parts, " ")
}

// measure runs a phase. The first meter is that of the generator.
func measure(f *fleet, p phase, meters []*meter) (r result, ok bool) {
	take := func() (all []usage) {
		for _, m := range meters {
			all = append(all, m.take())
		}
		return all
	}
	s := new(stats)
	f.current.Store(s)
	began, before := now(), take()
	known := len(f.record.Findings())
	f.record.Add(listtest.Fault{What: "the phase " + p.name})
	took := p.run()
	incomplete := 0
	if took == never {
		incomplete = f.incomplete(len(f.running))
		f.printIncomplete(p.name)
	}
	f.drain()
	elapsed, after := now()-began, take()
	s.printErrors(p.name)
	findings := f.record.Findings()[known:]
	f.printFindings(p.name, findings)

	add := func(name, format string, value any) { r = append(r, [2]string{name, fmt.Sprintf(format, value)}) }
	addEach := func(name, format string, usages []usage, value func(usage) float64) {
		var parts []string
		for _, u := range usages {
			parts = append(parts, fmt.Sprintf(format, value(u)))
		}
		if len(parts) > 0 {
			add(name, "%s", strings.Join(parts, ","))
		}
	}
	add("phase", "%s", p.name)
	add("elapsed_s", "%.1f", elapsed.Seconds())
	if took == never {
		add("complete_s", "never(%d)", incomplete)
	} else {
		add("complete_s", "%.1f", took.Seconds())
	}
	addEach("cpu_s", "%.2f", after[1:], func(u usage) float64 { return u.cpu })
	addEach("rss_before_mib", "%.0f", before[1:], func(u usage) float64 { return u.rss })
	addEach("rss_peak_mib", "%.0f", after[1:], func(u usage) float64 { return u.peak })
	add("wire_mb", "%.1f", float64(s.bytes.Load())/1e6)
	add("lists_mb", "%.1f", float64(s.listBytes.Load())/1e6)
	add("pushes", "%d", s.pushes.Load())
	add("calls", "%d", s.registers.count()+s.subscribes.count()+s.reads.count()+s.listens.count()+s.publishes.count())
	add("hot_ms", "%s", &s.hotPushes)
	add("other_ms", "%s", &s.otherPushes)
	add("config_ms", "%s", &s.configs)
	add("register_ms", "%s", &s.registers)
	add("subscribe_ms", "%s", &s.subscribes)
	add("read_ms", "%s", &s.reads)
	add("listen_ms", "%s", &s.listens)
	add("login_ms", "%s", &s.logins)
	add("empty_lists", "%d", s.emptyLists.Load())
	add("false_removals", "%d", s.falseRemovals.Load())
	add("unhealthy_lists", "%d", s.unhealthyLists.Load())
	add("older_lists", "%d", s.olderLists.Load())
	add("killed", "%d", s.killed.Load())
	stale := len(f.listsWithKilled())
	if stale > 0 {
		add("left_ms", "never(%d)", stale)
	} else {
		add("left_ms", "%s", &s.departures)
	}
	add("reconnects", "%d", s.reconnects.Load())
	add("failed_connects", "%d", s.failedConnects.Load())
	add("errors", "%d", s.errors.Load())
	add("own_cpu_s", "%.2f", after[0].cpu)
	add("own_rss_mib", "%.0f", after[0].peak)
	load, _ := os.ReadFile("/proc/loadavg")
	average, _, _ := strings.Cut(string(load), " ")
	add("load", "%s", average)
	return r, took != never && len(findings) == 0 && stale == 0
}

func printTable(results []result) {
	fmt.Println()
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	for row := range results[0] {
		fmt.Fprintf(w, "%-15s\t", results[0][row][0])
		for _, r := range results {
			fmt.Fprintf(w, "%s\t", r[row][1])
		}
		fmt.Fprintln(w)
	}
	w.Flush()
}
