package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func TestApplicationsAndAddresses(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	for _, tt := range []struct {
		line, want string
		code       int
	}{
		{"applications", "no applications match", exitOK},
		{"register --persistent --metadata application=shop providers:A:: 10.0.0.1:20880", "", exitOK},
		{"register --persistent --metadata application=shop providers:B:: 10.0.0.1:20880", "", exitOK},
		{"register --persistent --metadata application=shop providers:A:: 10.0.0.2:20880", "", exitOK},
		{"applications", "shop 2/2 2 0 0 ok", exitOK},
		{"applications shop", "registered 10.0.0.1:20880, 2 services", exitOK},
		{"applications --services shop", "providers:B:: 1/1", exitOK},
		{"applications shops", `there is no application "shops"`, exitFailed},
		{"drain --dry-run 10.0.0.1", "providers:B:: last available\ndrain: 2 would change", exitOK},
		{"drain 10.0.0.1", "nothing was changed", exitFailed},
		{"drain --yes --wait 0s 10.0.0.1", "drain: 2 changed", exitOK},
		{"applications --problems", "1 drained or disabled", exitOK},
		{"history --kind override-set", "10.0.0.1:20880 and 1 more at that address", exitOK},
		{"undrain 10.0.0.1:20880", "undrain: 2 changed", exitOK},
		{"disable 10.0.0.2:20880", "disable: 1 changed", exitOK},
		{"applications shop", "10.0.0.2:20880 disabled 0/1", exitOK},
		{"enable 10.0.0.2", "enable: 1 changed", exitOK},
		{"disable 10.0.0.9", "no instance", exitFailed},
		{"disable shop", `"shop" is not an address`, exitUsage},
		{"disable --dry-run providers:A:: 10.0.0.1:20880", "omit the service", exitUsage},
		{"drain --deregister 10.0.0.1", "name a service before the address", exitUsage},
	} {
		got := run(t, Process{}, append(strings.Fields(tt.line), "-s", server.URL())...)
		if text := regexp.MustCompile(` +`).ReplaceAllString(got.stdout+got.stderr, " "); got.code != tt.code || !strings.Contains(text, tt.want) {
			t.Errorf("%s: %+v, want %q", tt.line, got, tt.want)
		}
	}
}

// An owner who reads "CALLED BY 0" may stop the service.
func TestApplicationsCountHiddenNeighbours(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, withLogin).with("ROLLCALL_NAMESPACE=public")
	session := sessionOf(t, w.server, "nacos")
	admin := w.with("ROLLCALL_TOKEN=" + session)
	admin.run("register --persistent orders 10.0.0.1:80", exitOK)
	admin.run("register --persistent shop "+w.server.Addr(), exitOK)
	subscribe(t, w.server, "orders&accessToken="+session)
	for service, want := range map[string]string{"orders": "1 1 0", "shop": "1 0 1"} {
		token := run(t, Process{Environ: admin.environ}, "tokens", "add", service, "--allow", "r public:DEFAULT_GROUP:naming/"+service).stdout
		got := w.with("ROLLCALL_TOKEN="+strings.TrimSpace(token)).run("applications", exitOK).stdout
		if !regexp.MustCompile(service + ` \d/1 ` + want).MatchString(strings.Join(strings.Fields(got), " ")) {
			t.Errorf("the owner of %s got\n%s\nwant the services, callers and callees %s", service, got, want)
		}
	}
}
