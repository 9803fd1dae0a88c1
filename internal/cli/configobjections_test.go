package cli

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// configDump returns a dump with n configurations that has broken off.
func configDump(n int) string {
	var dump strings.Builder
	dump.WriteString("-- MySQL dump 10.13\n")
	for i := range n {
		fmt.Fprintf(&dump, "INSERT INTO config_info (data_id, group_id, content) VALUES ('c%d','G','x');\n", i)
	}
	return dump.String()
}

// configCase returns a case for a command line. cause is called with 1 before its first run, and then with 2.
func configCase(kind confirm.Kind, line string, cause func(w *workplace, n int)) objectionCase {
	return objectionCase{kind, func(t *testing.T) (Process, []string, func()) {
		w := newWorkplace(t)
		w.pipe("a=0\nb=\nroutes[0]=x\n", "config publish o.properties", exitOK)
		w.run("config export @folder", exitOK)
		cause(w, 1)
		return Process{Environ: w.environ}, w.words(line), func() { cause(w, 2) }
	}}
}

func configObjections() []objectionCase {
	hotfix := func(w *workplace, n int) { w.run(fmt.Sprint("config set-key o.properties a=", n), exitOK) }
	later := func(line string) func(*workplace, int) {
		return func(w *workplace, n int) {
			if n == 2 {
				w.run(line, exitOK)
			}
		}
	}
	return []objectionCase{
		configCase(confirm.Hotfix, "config apply @folder", hotfix),
		configCase(confirm.Syntax, "config apply @folder", func(w *workplace, n int) { w.write(fmt.Sprintf("folder/G/%d.yaml", n), "a: [") }),
		configCase(confirm.Existing, "config import --accept hotfix @folder", hotfix),
		configCase(confirm.Overtaken, "config promote o.properties", func(w *workplace, n int) {
			w.pipe("a=gray\n", "config publish o.properties --gray tag=blue", exitOK)
			hotfix(w, n)
		}),
		configCase(confirm.EmptyValue, "config set-key o.properties a= b=", later("config set-key o.properties b=1")),
		configCase(confirm.BelowList, "config set-key o.properties --add routes.1=y hosts.1=y", func(w *workplace, n int) {
			w.pipe(strings.Repeat("hosts[0]=x\n", n-1)+"routes[0]=x\n", "config publish o.properties", exitOK)
		}),
		configCase(confirm.TruncatedDump, "config import -n prod @cut.sql", func(w *workplace, n int) { w.write("cut.sql", configDump(n)) }),
		configCase(confirm.DumpInFolder, "config import @folder", func(w *workplace, n int) { w.write(fmt.Sprintf("folder/G/%d.sql", n), configDump(1)) }),
		configCase(confirm.EmptiedNamespace, "config rollback --to 1h", hotfix),
	}
}

func undoObjections() []objectionCase {
	// begin returns a rollback that deletes o.yaml, and a function that changes it.
	begin := func(w *workplace) (Process, []string, func()) {
		w.pipe("a: 1", "config publish stays.yaml", exitOK)
		before := moment(w.t)
		w.pipe("a: 1", "config publish o.yaml", exitOK)
		return Process{Environ: w.environ}, w.words("config rollback --to " + before), func() { w.pipe("a: 2", "config publish o.yaml", exitOK) }
	}
	return []objectionCase{
		{confirm.ListenedConfig, func(t *testing.T) (Process, []string, func()) {
			w := newWorkplace(t)
			p, args, another := begin(w)
			w.listenAs("prod")
			return p, args, another
		}},
		{confirm.UnknownListeners, func(t *testing.T) (Process, []string, func()) {
			members := servertest.NewCluster(t, 3)
			w := &workplace{t: t, server: members[0], environ: []string{"ROLLCALL_SERVER=" + members[0].URL()}}
			address := members[2].Addr()
			members[2].Stop(t)
			silent, err := net.Listen("tcp", address) // so the member is not known to be down
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { silent.Close() })
			waittest.Until(t, "the others have a leader", func() bool {
				return run(t, Process{Environ: w.environ, Stdin: strings.NewReader("1")}, "config", "publish", "first").code == exitOK
			})
			return begin(w)
		}},
	}
}
