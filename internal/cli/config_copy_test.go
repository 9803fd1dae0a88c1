package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestConfigCopy(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run("namespaces add prod", exitOK)
	w.run("namespaces add staging", exitOK)
	w.pipe("a: 1\r\n", "config publish SHOP/orders --type yaml --app shop --description 订单 --tags x,y", exitOK)
	w.pipe("a: 2", "config publish SHOP/orders --gray 10%", exitOK)
	read := func(name string) (c opsv1.Config) {
		t.Helper()
		if err := json.Unmarshal([]byte(w.run("config get --json "+name, exitOK).stdout), &c); err != nil {
			t.Fatal(err)
		}
		return c
	}
	original := read("SHOP/orders")
	for arguments, name := range map[string]string{
		"refunds.json":                   "SHOP/refunds.json",
		"PAY/refunds":                    "PAY/refunds",
		"--to-group PAY":                 "PAY/orders",
		"--to-namespace staging":         "-n staging SHOP/orders",
		"staging/PAY/other":              "-n staging PAY/other",
		"renamed --to-namespace staging": "-n staging SHOP/renamed",
	} {
		w.run("config copy SHOP/orders "+arguments, exitOK, "created", "gray release percent of SHOP/orders is not copied")
		got := read(name)
		if got.Content != original.Content || got.ConfigAttributes != original.ConfigAttributes ||
			!strings.HasPrefix(got.Message, "copied from prod/SHOP/orders, version 1 by 127.") {
			t.Errorf("copy %s: got %+v, want the content and attributes of %+v", arguments, got, original)
		}
	}

	w.pipe("old", "config publish SHOP/taken --description old", exitOK)
	w.run("config copy SHOP/orders taken", exitFailed, "SHOP/taken already exists", "--overwrite")
	w.run("config copy SHOP/orders taken --overwrite --dry-run", 3, "-old", "+a: 1")
	w.wantContent("SHOP/taken", "old")
	w.run("config copy SHOP/orders taken --overwrite", exitOK, "updated SHOP/taken, version 2")
	w.run("config delete SHOP/taken", exitOK)
	w.run("config copy SHOP/taken again", exitFailed, "deleted")
	w.run("config copy SHOP/orders taken", exitOK, "created SHOP/taken, version 4")

	w.run("config copy orders new", exitFailed, "did you mean", "SHOP/orders")
	w.run("config copy SHOP/orders --to-namespace stagign", exitFailed, "stagign")
	w.run("config copy SHOP/orders", exitUsage, "same name")
	w.run("config copy SHOP/orders ./orders.yaml", exitUsage, "is not a valid name")
	w.run("config copy SHOP/orders A/b --to-group C", exitUsage, "conflicts with")
}

func TestCopyInStepsSaysHowToGoBack(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run("namespaces add test", exitOK)
	w.run("namespaces add prod", exitOK)
	w.pipe("a: 1", "config publish -n prod o.yaml", exitOK)
	w.pipe("a: 2", "config publish -n test o.yaml", exitOK)
	l := startProcess(t, Process{Environ: w.environ, GRPCPort: w.grpcPort(), Args: strings.Fields("config watch -n prod o.yaml --listen --ip 127.41.0.1")})
	l.waitFor("127.41.0.1 fetched o.yaml")
	got := w.run("config copy -n test o.yaml --to-namespace prod --overwrite-newer --steps 50 --hold 0s --observe 0s --min-listeners 1", exitOK, "to go back")
	_, hint, _ := strings.Cut(got.stdout+got.stderr, "to go back: rollcall ")
	hint, _, _ = strings.Cut(hint, "\n")
	w.run(hint, exitOK)
	w.run("config get -n prod o.yaml", exitOK, "a: 1")
}

func TestConfigWatchListens(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run("config watch --listen", exitUsage, "requires a configuration NAME")
	w.run("config watch o.yaml --ip 127.41.0.1", exitUsage, "requires --listen")
	w.run("config watch o.yaml --listen --ip pod-1", exitUsage, "not the address of a host")

	l := startProcess(t, Process{
		Environ: w.environ, GRPCPort: w.grpcPort(),
		Args: strings.Fields("config watch o.yaml --listen --diff --ip 127.41.0.1,127.41.0.2 --app shop --fail-on crash"),
	})
	l.waitFor("127.41.0.2 waits for o.yaml")
	w.pipe("a: 1", "config publish o.yaml --min-listeners 2 --observe 0s", exitOK, "2 of 2 listeners")
	w.run("config status o.yaml", exitOK, "127.41.0.1", "127.41.0.2", "shop", "Rollcall-Go-Client")
	w.write("next", "a: 2")
	w.run("config rollout o.yaml @next --steps 50 --hold 0s --observe 0s", exitOK, "1 of 2 clients fetched")
	l.waitFor("+a: 2")

	w.pipe("a: crash", "config publish o.yaml --gray addresses=127.41.0.1", exitOK)
	l.waitFor("and stopped because of --fail-on")
	waittest.Until(t, "one client is left", func() bool {
		return strings.Contains(w.run("config status o.yaml", exitOK).stdout, "Up to date: 1 of 1")
	})
	if got := l.interrupt(); got.code != exitOK {
		t.Errorf("after an interrupt: %+v", got)
	}
	w.run("config watch o.yaml --listen --fail-on a:", exitFailed, "this client fetched o.yaml", "all clients have stopped")
}
