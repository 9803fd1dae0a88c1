package cli

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestPast shows a registry before and after a change.
func TestPast(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	ask := func(args ...string) result {
		t.Helper()
		got := run(t, Process{}, append(args, "-s", server.URL())...)
		if got.code != exitOK {
			t.Fatalf("%v: %+v", args, got)
		}
		return got
	}
	for _, port := range []string{"80", "81"} { // without heartbeats or probes, they stay healthy
		post(t, server, "/nacos/v1/ns/instance", url.Values{
			"serviceName": {"orders"}, "ip": {"127.0.0.1"}, "port": {port},
			"metadata": {"preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000"},
		})
	}
	at := time.Now().UTC().Format(table.StampFormat)
	waittest.Until(t, "the clock goes on", func() bool { return time.Now().UTC().Format(table.StampFormat) != at })
	ask("deregister", "orders", "127.0.0.1:81")

	same := func(text string) string {
		text = regexp.MustCompile(`\d{4}-\S+Z`).ReplaceAllString(text, "TIME")
		return regexp.MustCompile(` +`).ReplaceAllString(text, " ")
	}
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"past", "--at", at}, "SERVICE NAMESPACE THEN NOW ADDED REMOVED CHANGED REMARKS\norders public 2 1 0 1 0\n"},
		{[]string{"past", "orders", "--at", at, "--different"}, "INSTANCE CLUSTER THEN NOW SINCE THEN AT WHY\n127.0.0.1:81 DEFAULT healthy - removed TIME "},
		{[]string{"past", "--at", "0s", "--different"}, "no differences\n"},
	} {
		if got := same(ask(tt.args...).stdout); !strings.HasPrefix(got, "showing the state at TIME; the history begins at TIME\n\n"+tt.want) {
			t.Errorf("%v: got\n%s\nwant\n%s", tt.args, got, tt.want)
		}
	}
	if got := run(t, Process{}, "past", "nothing", "--at", at, "-s", server.URL()); got.code != exitOK || !strings.Contains(got.stdout, "nothing was registered at that time") || !strings.Contains(got.stderr, "there is no service") {
		t.Errorf("an unknown service: %+v", got)
	}
	if got := run(t, Process{}, "past", "--at", "1h", "-s", server.URL()); got.code != exitFailed || !strings.Contains(got.stderr, "the history begins at") {
		t.Errorf("before the history: %+v", got)
	}
}
