package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestOneClient shows a connected client with what it holds.
func TestOneClient(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	connect(t, server, "Nacos-Java-Client:v2.5.1")
	var list opsv1.Clients
	got := run(t, Process{}, "clients", "--json", "-s", server.URL())
	if err := json.Unmarshal([]byte(got.stdout), &list); err != nil || len(list.Clients) != 1 {
		t.Fatalf("got %+v, %v", got, err)
	}
	id := list.Clients[0].ID
	got = run(t, Process{}, "clients", id, "-s", server.URL())
	text := strings.ReplaceAll(got.stdout, id, "ID")
	text = regexp.MustCompile(`\d{4}-\S+Z`).ReplaceAllString(text, "TIME")
	text = regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllString(text, "ADDRESS")
	text = regexp.MustCompile(`(last seen +)\S+`).ReplaceAllString(text, "${1}AGE")
	text = regexp.MustCompile(`  +`).ReplaceAllString(text, "  ")
	const want = `client  ID
protocol  grpc
sdk  java 2.5.1
agent  Nacos-Java-Client:v2.5.1
address  ADDRESS
reported IP  127.0.0.1
app  orders
reported app  shop
module  naming
namespace  public
since  TIME
last seen  AGE
push lag  -

REGISTERED  CLUSTER  NAMESPACE  SERVICE
10.0.0.5:8080  DEFAULT  public  orders

SUBSCRIBED  NAMESPACE  CLUSTERS  ACKNOWLEDGED  PUSH LAG  REMARKS
orders  public  TIME  -
`
	if got.code != exitOK || text != want {
		t.Errorf("code %d, got\n%s\nwant\n%s", got.code, text, want)
	}
}

// TestClientsArePaged: a long list is asked for in pages, up to the limit.
func TestClientsArePaged(t *testing.T) {
	t.Parallel()
	var asked []string
	server := newFakeServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		asked = append(asked, q.Get("offset")+"+"+q.Get("limit")+" "+q.Get("sdk"))
		n := 0
		if _, err := fmt.Sscan(q.Get("limit"), &n); err != nil {
			t.Error(err)
		}
		_ = json.NewEncoder(w).Encode(opsv1.Clients{Total: 5000, Clients: make([]opsv1.Client, n)})
	}))
	t.Cleanup(server.Close)
	got := run(t, Process{}, "clients", "--sdk", "go", "--limit", "1500", "-s", server.URL)
	if got.code != exitOK || strings.Count(got.stdout, "\n") != 1502 || !strings.HasSuffix(got.stdout, "and 3500 more; raise --limit\n") {
		t.Errorf("code %d, %d lines", got.code, strings.Count(got.stdout, "\n"))
	}
	if text := strings.Join(asked, ", "); text != "0+1000 go, 1000+500 go" {
		t.Errorf("asked for %s", text)
	}
}
