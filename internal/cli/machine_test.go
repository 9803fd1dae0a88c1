package cli

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
)

func TestMachineAsSubject(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	w.run(stopExpiry().args, exitOK)
	w.run("register -n prod --metadata application=shop shop 127.0.0.1:8080", exitOK)
	w.run("register -n prod --metadata application=shop --metadata side=provider providers:com.example.Orders:: 127.0.0.1:20880", exitOK)
	w.run("register billing 127.0.0.1:9090", exitOK)
	w.run("register neighbour 127.0.0.10:9090", exitOK)
	w.run("register six [2001:db8:0:0:0:0:0:7]:80", exitOK)
	connect(t, w.server, "Nacos-Java-Client:v2.4.3")
	for _, tt := range []struct{ args, has, lacks string }{
		{"why 127.0.0.1", "127.0.0.1:8080,20880", "neighbour"},
		{"why 127.0.0.1:20880", "127.0.0.1:8080,20880", "billing"},
		{"why 2001:db8::7", "six", "billing"},
		{"instances 127.0.0.1", "billing", "neighbour"},
		{"instances 127.0.0.1:8080", "com.example.Orders", "billing"},
		{"instances list -n prod --json 127.0.0.1", `"service": "shop"`, "billing"},
		{"instances 127.0.0.9", "nothing is registered at 127.0.0.9", "INSTANCE"},
		{"clients 127.0.0.1", "127.0.0.1:9090#true", "127.0.0.10"},
		{"clients 127.0.0.1:8080", "127.0.0.1:20880#true", "9090"},
		{"clients 10.0.0.5", "java 2.4.3", "#true"}, // it connects from another address
	} {
		if got := w.run(tt.args, exitOK, tt.has); strings.Contains(got.stdout, tt.lacks) {
			t.Errorf("%s: want no %q in\n%s", tt.args, tt.lacks, got.stdout)
		}
	}
	w.run("deregister neighbour 127.0.0.10:9090", exitOK)
	w.run("why 127.0.0.10", exitFailed, "nothing is registered at 127.0.0.10", "removed")

	w.run("register 127.0.0.1 127.0.0.2:80", exitOK)
	w.run("instances 127.0.0.1", exitOK, "127.0.0.2:80")
}

func TestOneActionIsOneLine(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run(stopExpiry().args, exitOK)
	for n := range 10 {
		w.run("register s"+strconv.Itoa(n)+" 127.0.0.1:80", exitOK)
	}
	w.run("drain --yes --wait 0s 127.0.0.1", exitOK)
	for _, limit := range []int{1, 4} {
		got := w.run("history --limit "+strconv.Itoa(limit), exitOK, "and 9 more at that address").stdout
		if strings.Count(got, "override set") != 1 || strings.Count(got, "\n") != limit+1 {
			t.Errorf("limit %d: got\n%s", limit, got)
		}
	}
	w.run("undrain 127.0.0.1", exitOK)
	for _, action := range []string{"drain --yes --keep --wait 0s", "undrain"} {
		w.run(action+" 127.0.0.1", exitOK)
		if got := w.with("ROLLCALL_NAMESPACE=").run("history --limit 2", exitOK, "maintenance", "instances: 10").stdout; strings.Contains(got, "override set") || strings.Count(got, "\n") != 3 {
			t.Errorf("after %s: got\n%s", action, got)
		}
	}
}

func TestWhyStatesBothAddresses(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	w.run(stopExpiry().args, exitOK)
	w.run("register bridge 172.17.0.1:80", exitOK)
	w.run("register same 127.0.0.1:80", exitOK)
	w.run("register named localhost:80", exitOK)
	w.run("register --persistent database 127.0.0.2:1", exitOK)
	w.run("register --metadata rollcall.mirrored-from=nacos copy 10.0.0.8:80", exitOK)
	w.run("register --metadata rollcall.mirrored-from=nacos orders 10.0.0.5:8080", exitOK)
	connect(t, w.server, "Nacos-Java-Client:v2.4.3") // registers 10.0.0.5:8080 in orders, beside the copy

	const differs = " was registered from a different address: 127.0.0.1."
	manual := w.server.URL() + "/docs/troubleshooting.md#some-calls-fail"
	for _, subject := range []string{"bridge", "bridge 172.17.0.1:80", "172.17.0.1", "172.17.0.1:80"} {
		w.run("why "+subject, exitOK, "172.17.0.1:80"+differs, manual)
		w.run("why --json "+subject, exitOK, `"registeredFrom"`)
	}
	w.run("why orders", exitOK, "10.0.0.5:8080"+differs)
	w.run("why 10.0.0.5", exitOK, "10.0.0.5:8080"+differs)
	for _, subject := range []string{"same", "127.0.0.1", "named", "database", "copy"} {
		if got := w.run("why "+subject, exitOK); strings.Contains(got.stdout, manual) {
			t.Errorf("why %s: want no note about addresses in\n%s", subject, got.stdout)
		}
	}
}

func TestWhyWorksWithoutTheAddressesOfClients(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run(stopExpiry().args, exitOK)
	w.run("register bridge 172.17.0.1:80", exitOK)
	proxy := w.proxy(func(r *http.Request) int {
		if strings.HasSuffix(r.URL.Path, "/explain") {
			return http.StatusInternalServerError
		}
		return 0
	})
	w.run("why 172.17.0.1 --server "+proxy.URL, exitOK, "bridge", "it is unknown whether")
}
