package cli

import (
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func TestChangesOfInstancesAreInTheAuditTrail(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withLogin)
	const trail = "history --wide --kind audit --actor nacos"
	runSteps(t, []string{"HOME=" + t.TempDir(), "ROLLCALL_SERVER=" + s.URL()},
		step{"login nacos --password-file " + passwordFile(t, testPassword), exitOK, ""},
		step{"register orders 127.0.0.1:1", exitOK, ""},
		step{"register --persistent --via grpc stock 127.0.0.1:2", exitOK, ""},
		step{"weight orders 127.0.0.1:1 2", exitOK, ""},
		step{trail, exitOK, `ip="127.0.0.1" port="1"`},
		step{trail, exitOK, `service="stock" ip="127.0.0.1" port="2"`},
		step{trail, exitOK, `service="orders" instance="`},
	)
}
