package httpd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestStringsOutliveTheirRequest(t *testing.T) {
	const requests = 5
	form := func(value string) string { return value + "=isName&plain=" + value + "&escaped=+" + value }
	for name, build := range map[string]func(path, header, value string) string{
		"query": func(path, header, value string) string {
			return request("POST", path+"?"+form(value), header)
		},
		"form": func(path, header, value string) string {
			return withBody("POST", path, form(value), header)
		},
		"large form": func(path, header, value string) string {
			return withBody("POST", path, form(value)+"&padding="+strings.Repeat("x", 40<<10), header)
		},
		"form that is too large for a reused buffer": func(path, header, value string) string {
			return withBody("POST", path, form(value+strings.Repeat(" ", 70<<10)), header)
		},
		"chunked form": func(path, header, value string) string {
			return request("POST", path, header, "Transfer-Encoding: chunked") + fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(form(value)), form(value))
		},
		"multipart form": func(path, header, value string) string {
			return withBody("POST", path, parts(t, [2]string{"plain", value}, [2]string{"escaped", value}), header, multipartForm)
		},
	} {
		t.Run(name, func(t *testing.T) {
			kept := make(chan []string, requests)
			c := dial(t, start(t, httpd.DefaultConfig(), route("POST", "/keep/{name}", func(x *httpd.Exchange) {
				p := x.Params()
				texts := []string{
					strings.TrimPrefix(x.Path(), "/keep/"), x.PathValue("name"), x.Header("User-Agent"), x.UserAgent(),
					p.Optional("plain", ""), p.Optional("escaped", ""),
				}
				for name, value := range p.All() {
					if value == "isName" {
						texts = append(texts, strings.TrimSpace(name))
					}
				}
				if name, _, found := strings.Cut(x.Query(), "="); found {
					texts = append(texts, name)
				}
				kept <- texts
				x.OK()
			})))
			for n := range requests {
				value := fmt.Sprint("value", n)
				if got := c.ask(build("/keep/"+value, "User-Agent: "+value, value)); got.body != "ok" {
					t.Fatalf("got %q, want ok", got.body)
				}
			}
			for n := range requests {
				want := fmt.Sprint("value", n)
				if got := <-kept; !slices.Equal(got, slices.Repeat([]string{want}, len(got))) {
					t.Errorf("the handler has kept %.20q, want %q in each place", got, want)
				}
			}
		})
	}
}
