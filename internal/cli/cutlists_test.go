package cli

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/servertest"
)

func TestCutListsSaySo(t *testing.T) {
	t.Parallel()
	s := servertest.New(t)
	client, err := rollcall.New(rollcall.WithServers(s.Addr()), rollcall.WithTimeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Register(t.Context(), rollcall.Service{Name: "gateway"}, rollcall.NewInstance("127.0.0.1", 80)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a", "b", "c"} {
		if _, err := client.Watch(t.Context(), rollcall.Service{Name: name}); err != nil {
			t.Fatal(err)
		}
	}
	for port := range 30 {
		post(t, s, "/nacos/v1/ns/instance", url.Values{
			"serviceName": {"orders"}, "ip": {"127.0.0.2"}, "port": {fmt.Sprint(port + 1)}, "metadata": {"preserved.ip.delete.timeout=600000"},
		})
	}
	for command, want := range map[string]string{
		"calls --limit 1":         "and 3 more; raise --limit",
		"calls":                   "",
		"calls gateway --limit 1": "and 2 more; raise --limit",
		"calls gateway":           "",
		"why orders":              "and older changes; see `rollcall history",
		"why gateway":             "",
		"why 127.0.0.2":           "and older changes; see `rollcall history",
		"why 127.0.0.1":           "",
		"applications orders":     "and older changes; see `rollcall history",
		"applications gateway":    "",
	} {
		got := run(t, Process{Environ: []string{"ROLLCALL_SERVER=" + s.URL()}}, strings.Fields(command)...)
		if got.code != exitOK || !strings.Contains(got.stdout, want) || want == "" && strings.Contains(got.stdout, "\nand ") {
			t.Errorf("%s: got %+v, want the note %q", command, got, want)
		}
	}
}
