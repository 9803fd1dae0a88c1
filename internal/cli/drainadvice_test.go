package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

func TestListHasTheOverridesOfAbsentInstances(t *testing.T) {
	t.Parallel()
	environ := []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}
	for _, tt := range []struct{ change, entry, end string }{
		{"disable orders 127.0.0.1:80", "disabled: orders (not registered)", "enable --namespace public orders 127.0.0.1:80"},
		{"weight orders 127.0.0.1:80 0", "zero-weight: orders (not registered)", "undrain --namespace public orders 127.0.0.1:80"},
	} {
		runSteps(t, environ, stopExpiry(),
			step{"register orders 127.0.0.1:80", exitOK, ""},
			step{tt.change, exitOK, ""},
			step{"deregister orders 127.0.0.1:80", exitOK, ""},
			step{"maintenance", exitOK, tt.entry},
			step{"maintenance", exitOK, tt.end},
			step{tt.end, exitOK, ""},
			step{"maintenance", exitOK, "nothing is in maintenance or otherwise"},
		)
	}
}

func TestDryRunPredictsTheRefusal(t *testing.T) {
	t.Parallel()
	runSteps(t, []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}, stopExpiry(),
		step{"register orders 127.0.0.1:80", exitOK, ""},
		step{"drain --dry-run 127.0.0.1", exitOK, "the change would be refused"},
		step{"disable --dry-run 127.0.0.1", exitOK, "the change would be refused"},
		step{"drain --dry-run --yes 127.0.0.1", exitOK, "ignore an empty list"},
		step{"drain --dry-run --yes --for 5s --wait 6s 127.0.0.1", exitOK, "this command would fail"},
	)
}

func TestAdviceToAUserWhoMayNotEndMaintenance(t *testing.T) {
	t.Parallel()
	const password = "a long password"
	w := newWorkplace(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	w.write("password", password)
	admin := []string{"ROLLCALL_SERVER=" + w.server.URL(), "ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE=" + filepath.Join(w.dir, "password")}
	runSteps(t, admin, stopExpiry(),
		step{"register -n prod orders 127.0.0.1:80", exitOK, ""},
		step{"drain -n prod --keep --yes --wait 0s 127.0.0.1", exitOK, ""},
	)
	token := run(t, Process{Environ: admin}, "tokens", "add", "orders", "--allow", "rw prod:*:naming/orders").stdout
	const advice = "ask a user who may write all services of namespace prod"
	runSteps(t, append(w.environ, "ROLLCALL_TOKEN="+strings.TrimSpace(token)),
		step{"undrain 127.0.0.1", exitFailed, advice},
		step{"undrain orders 127.0.0.1:80", exitFailed, advice},
		step{"weight orders 127.0.0.1:80 2", exitOK, advice},
		step{"maintenance", exitOK, advice},
	)
}
