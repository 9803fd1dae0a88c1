package cli

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

const productionID = "5c1f0a3e-7b1d-4c59-9a52-0d6f3b8e2a17"

func TestDisplayNames(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	w.run(stopExpiry().args, exitOK)
	w.run("namespaces add --name 生产环境 "+productionID, exitOK)
	w.run("register -n 生产环境 --json orders 127.0.0.1:80", exitOK, productionID)
	w.with("ROLLCALL_NAMESPACE=生产环境").run("instances orders", exitOK, "127.0.0.1:80")
	w.pipe("a: 1", "config publish -n 生产环境 o.yaml", exitOK)
	w.run("config get 生产环境/DEFAULT_GROUP/o.yaml", exitOK, "a: 1")
	w.run("config diff --from-namespace 生产环境", exitDiffers, "o.yaml")
	w.run("drain -n 生产环境 --yes --keep --wait 0s 127.0.0.1", exitOK, productionID)

	for _, list := range []string{"services", "services list", "applications", "config list", "config search a:", "clients -n public", "instances -n public 127.0.0.1", "maintenance -n public"} {
		w.run(list, exitOK, "other namespaces have matches: 生产环境;")
	}
	w.run("applications orders", exitFailed, "other namespaces have matches: 生产环境;")
	if got := w.run("config search absent", exitOK); strings.Contains(got.stderr, "other namespaces") {
		t.Errorf("nothing matches anywhere, but got %s", got.stderr)
	}

	for _, list := range []string{"services", "services -g *", "services list", "applications", "history", "past --at 0s"} {
		w.run(list+" -n *", exitOK, "orders")
	}
	watcher := startProcess(t, Process{Args: strings.Fields("watch --via grpc -n 生产环境 orders"), Environ: w.environ, GRPCPort: w.grpcPort()})
	watcher.waitFor("INSTANCE")
	w.run("calls -n *", exitOK, "orders")
	w.run("calls -n public", exitOK, "other namespaces have matches: 生产环境;")
	watcher.interrupt()
	w.run("clients -n *", exitOK, "127.0.0.1:80#true")
	for _, one := range []string{"applications orders", "past orders", "instances orders", "instances list orders", "why orders", "calls orders", "watch", "services show orders", "config get o.yaml", "drain orders 127.0.0.1:80"} {
		w.run(one+" -n *", exitUsage, "needs a single namespace")
	}

	w.run("config copy -n 生产环境 o.yaml --to-namespace public", exitOK)
	w.run("config copy o.yaml p.yaml --to-namespace 生产环境", exitOK)
	w.run("config get -n "+productionID+" p.yaml", exitOK, "a: 1")

	newWorkplace(t).run("import --skip accounts -n 生产环境 --from "+w.server.Addr(), exitOK, "1 namespace", "2 configurations")

	w.run("namespaces add --name 生产环境 second", exitOK)
	w.run("services -n 生产环境", exitUsage, "use one of their IDs: "+productionID+", second")
	w.run("services", exitOK, "other namespaces have matches: "+productionID)
}

func TestIDsPrecedeDisplayNames(t *testing.T) {
	t.Parallel()
	runSteps(t, []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}, stopExpiry(),
		step{"register -n stray lost 127.0.0.1:80", exitOK, "registered"},
		step{"namespaces add --name stray a", exitOK, "created"},
		step{"namespaces add --name a b", exitOK, "created"},
		step{"services --json -n a", exitOK, `"namespace": "a"`},
		step{"services -n stray", exitOK, "lost\nnote: using the namespace with the ID stray"},
	)
}

func TestRefusalsAreFoundInTheirNamespace(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, withLogin).with("ROLLCALL_NAMESPACE=prod", "ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+passwordFile(t, testPassword))
	w.run("namespaces add prod", exitOK)
	for user, resource := range map[string]string{"team": "prod:*:*", "shop": "prod:*:naming/*"} {
		w.pipe(testPassword, "users add "+user+" --new-password-file -", exitOK)
		w.run("roles add "+user+" "+user, exitOK)
		w.run("permissions add "+user+" r "+resource, exitOK)
	}
	w.with("ROLLCALL_USER=shop").run("register orders 127.0.0.1:80", exitFailed)
	w.with("ROLLCALL_USER=stranger").run("services list", exitFailed)

	const refusals = "history --kind access-refused"
	w.run(refusals, exitOK, "naming/orders", "login")
	w.with("ROLLCALL_USER=team").run(refusals, exitOK, "naming/orders", "only administrators")
	w.with("ROLLCALL_USER=shop").run(refusals, exitOK, "no events match", "only administrators")
	if got := w.run(refusals+" -n public", exitOK, "login"); strings.Contains(got.stdout, "orders") {
		t.Errorf("got a refusal of another namespace: %s", got.stdout)
	}
}

func TestHintsNameOnlyReadableNamespaces(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, withLogin).with("ROLLCALL_NAMESPACE=", "ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+passwordFile(t, testPassword))
	w.run(stopExpiry().args, exitOK)
	w.run("namespaces add --name 生产环境 "+productionID, exitOK)
	w.run("register -n 生产环境 orders 127.0.0.1:80", exitOK)
	w.run("register -n secret vault 127.0.0.1:81", exitOK)
	w.pipe(testPassword, "users add dev --new-password-file -", exitOK)
	w.run("roles add devs dev", exitOK)
	w.run("permissions add devs r "+productionID+":*:naming/orders", exitOK)
	dev := w.with("ROLLCALL_USER=dev")
	dev.run("services list -n 生产环境", exitOK, "orders")
	if got := dev.run("why 127.0.0.1", exitOK, "orders"); strings.Contains(got.stdout, "vault") {
		t.Errorf("got %s", got.stdout)
	}
	dev.run("calls -n 生产环境 orders", exitOK, "subscribes to nothing that you may read")
	w.run("history --kind access-refused", exitOK, "no events match")
	for _, list := range []string{"services", "services list", "applications"} {
		dev.run(list, exitFailed, "other namespaces have matches: 生产环境;")
	}
}
