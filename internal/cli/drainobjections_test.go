package cli

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func drainObjections() []objectionCase {
	begin := func(t *testing.T, lines ...string) *workplace {
		w := newWorkplace(t)
		for _, line := range append([]string{stopExpiry().args}, lines...) {
			w.run(line, exitOK)
		}
		return w
	}
	// restartWith runs a restart, and calls hook with the parameter ended of each of its looks at the process.
	restartWith := func(w *workplace, hook func(ended string)) (Process, []string) {
		proxy := w.proxy(func(r *http.Request) int {
			if strings.HasSuffix(r.URL.Path, "/restart") {
				hook(r.URL.Query().Get("ended"))
			}
			return 0
		})
		return Process{Environ: w.with("ROLLCALL_SERVER=" + proxy.URL).environ}, strings.Fields("drain --wait 0s 127.0.0.1:1 -- true")
	}
	const register = "register --persistent db 127.0.0.1:1"
	return []objectionCase{
		{confirm.LastInstance, func(t *testing.T) (Process, []string, func()) {
			w := begin(t, "register orders 127.0.0.1:80")
			return Process{Environ: w.environ}, w.words("drain --wait 0s 127.0.0.1"), func() { w.run("register stock 127.0.0.1:81", exitOK) }
		}},
		{confirm.StaleProxy, func(t *testing.T) (Process, []string, func()) {
			w := begin(t, "register orders 127.0.0.1:80", "register orders 127.0.0.2:80")
			w.refuseLists("a.conf", "127.0.0.3:80")
			return Process{Environ: w.environ, GRPCPort: w.grpcPort()}, w.words("drain --wait 1ms 127.0.0.1"), func() { w.refuseLists("b.conf", "127.0.0.4:80") }
		}},
		{confirm.VacantAddress, func(t *testing.T) (Process, []string, func()) {
			w := begin(t)
			p, args := restartWith(w, func(ended string) {
				if ended != "0s" {
					w.run(register, exitOK)
				}
			})
			return p, args, nil
		}},
		{confirm.StoppingProcess, func(t *testing.T) (Process, []string, func()) {
			w := begin(t, register, "register --persistent db 127.0.0.2:1")
			p, args := restartWith(w, func(ended string) {
				if ended == "0s" {
					w.run("deregister db 127.0.0.1:1", exitOK)
					w.run(register, exitOK)
				}
			})
			return p, args, nil
		}},
	}
}

// refuseLists starts a client that stands for a `rollcall render` whose program takes no new list of orders. A new instance
// at an address makes it refuse one.
func (w *workplace) refuseLists(file, address string) {
	w.t.Helper()
	c, err := rollcall.New(rollcall.WithServers(w.server.Addr()), rollcall.WithNamespace("prod"), rollcall.WithTimeout(patience),
		rollcall.WithProtocol(rollcall.GRPC), rollcall.WithGRPCPort(w.grpcPort()), rollcall.WithAppName(opsv1.RenderAppPrefix+file),
		rollcall.WithConfirm(func(context.Context, rollcall.Service) error { return errors.New("the reload has failed") }))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = c.Close() })
	if _, err := c.Watch(w.t.Context(), rollcall.Service{Name: "orders"}); err != nil {
		w.t.Fatal(err)
	}
	w.run("register orders "+address, exitOK)
	waittest.Until(w.t, file+" is refused", func() bool {
		return strings.Contains(w.run("why orders", exitOK).stdout, file+", the client refused the list")
	})
}
