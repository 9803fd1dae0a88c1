package cli

import (
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func TestNetworkMaintenanceCommands(t *testing.T) {
	t.Parallel()
	runSteps(t, []string{"ROLLCALL_SERVER=" + servertest.New(t).URL(), "ROLLCALL_NAMESPACE=test"}, stopExpiry(),
		step{"drain --keep 127.8.0.0/24", exitFailed, `there is no namespace "test"`},
		step{"register orders 127.0.0.1:80", exitOK, "registered"},
		step{"register orders 127.8.0.1:80", exitOK, "registered"},
		step{"register orders 127.8.0.2:80", exitOK, "registered"},
		step{"drain --keep --dry-run 127.8.0.0/24", exitOK, "orders       test       2                  1"},
		step{"drain --keep 127.0.0.0/8", exitFailed, "orders would lose its last available instance"},
		step{"drain --keep -m VPN --wait 1ms 127.8.0.0/24", exitOK, "rollcall undrain --namespace test 127.8.0.0/24"},
		step{"history", exitOK, "instances: 2;"},
		step{"history orders", exitOK, "and 1 more at 127.8.0.0/24"},
		step{"register orders 127.8.0.3:80", exitOK, "registered"},
		step{"instances orders", exitOK, "drained instances are left out (3)"},
		step{"instances orders", exitOK, `the network 127.8.0.0/24 is in maintenance in namespace test ("VPN")`},
		step{"instances list orders", exitOK, `network 127.8.0.0/24 in maintenance ("VPN")`},
		step{"why orders", exitOK, "The network 127.8.0.0/24 has been in maintenance"},
		step{"why 127.8.0.3", exitOK, `127.8.0.0/24 is in maintenance in namespace test ("VPN")`},
		step{"why 127.8.0.0/24", exitFailed, "lists the networks in maintenance"},
		step{"maintenance", exitOK, "127.8.0.0/24  all"},

		step{"drain --keep --wait 0s -n * 127.8.0.1/32", exitOK, "127.8.0.1 is in maintenance"},
		step{"undrain -n * 127.8.0.1", exitFailed, "127.8.0.0/24 stays in maintenance"},
		step{"undrain orders 127.8.0.1:80", exitFailed, "127.8.0.0/24 stays in maintenance"},
		step{"weight orders 127.8.0.1:80 2", exitOK, "gets no requests: 127.8.0.0/24 stays"},
		step{"undrain 127.8.0.0/16", exitFailed, "127.8.0.0/24 stays in maintenance"},
		step{"drain --keep --wait 0s 127.8.0.0/31", exitOK, "0 changed, 1 unchanged"},
		step{"undrain 127.8.0.0/24", exitOK, "note: 127.8.0.0/31 stays in maintenance"},
		step{"instances orders", exitOK, "drained instances are left out (1)"},
		step{"drain --keep FD00::/64", exitOK, "fd00::/64 is in maintenance"},
		step{"undrain fd00::/64", exitOK, "has ended"},
		step{"undrain fd00::/64", exitFailed, "is not in maintenance"},

		step{"drain --keep 127.8.0.*", exitUsage, "or network, such as"},
		step{"drain --keep 127.8/16", exitUsage, "or network, such as"},
		step{"drain --keep 127.8.0.*:80", exitFailed, "or network, such as"},
		step{"undrain 127.8.0.1-254", exitUsage, "or network, such as"},
		step{"drain --keep 127.8.0.0/24 127.9.0.0/24", exitUsage, "need a command each"},
		step{"drain --keep 127.8.0.1 127.8.0.2", exitUsage, "need a command each"},
		step{"drain --keep 127.1.2.3/8", exitUsage, "write 127.0.0.0/8"},
		step{"drain --keep 127.8.0.0/24:80", exitUsage, "write 127.8.0.0/24"},
		step{"drain 127.8.0.0/24", exitUsage, "`rollcall drain --keep 127.8.0.0/24`"},
		step{"disable 127.8.0.0/24", exitUsage, "`rollcall drain --keep 127.8.0.0/24`"},
		step{"drain --keep 127.8.0.0/24 -- true", exitUsage, "`rollcall drain --keep 127.8.0.0/24 && COMMAND`"},
		step{"drain --wait 0s 127.8.0.2/32:80", exitOK, "1 changed"},
	)
}
