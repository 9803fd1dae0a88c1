package configops

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/account"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/rollouts"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

type syntaxError struct{}

func (syntaxError) Error() string                { return "line 2, column 3: not valid" }
func (syntaxError) Position() (line, column int) { return 2, 3 }

// rig is a server with logins. Its requests are those of one user.
type rig struct {
	t        *testing.T
	store    *configs.Store
	log      *configstest.Log
	accounts *authtest.Accounts
	routes   []httpd.Route
	server   *httpd.Server
	url      string // empty without a listener
	token    string
	judge    *atomic.Pointer[func(*catalog.Config) []opsv1.VersionVerdict]
}

func newRig(t *testing.T) rig {
	r := newRigInMemory(t)
	r.url = "http://" + httpapitest.Start(t, r.server) + base
	return r
}

// newRigInMemory returns a rig without a listener, which works in a synctest bubble.
func newRigInMemory(t *testing.T) rig {
	cfg := configs.DefaultConfig()
	cfg.MaxContent = 1 << 20
	r := rig{t: t, accounts: authtest.New(t), judge: new(atomic.Pointer[func(*catalog.Config) []opsv1.VersionVerdict])}
	r.store, r.log = configstest.Start(t, cfg, configs.Options{CheckSyntax: func(typ, _, content string) error {
		if typ == "yaml" && strings.Contains(content, "broken") {
			return syntaxError{}
		}
		return nil
	}})
	deps := Deps{
		Unjudged: func() []opsv1.Unanswered { return nil },
		Store:    r.store, Log: slog.New(slog.DiscardHandler), Reach: func() Reach { return alone{} },
		Verdicts: func(_ context.Context, key catalog.Key, _ func(application.Key) bool) []opsv1.VersionVerdict {
			if judge := r.judge.Load(); judge != nil {
				return (*judge)(r.store.Peek(key))
			}
			return nil
		},
		ApplicationOf: func(string, string, catalog.Key, *auth.Rights) string { return "" },
		TrafficOf:     func(*opsv1.ConfigListener) (isOut, inNetwork, fromNetwork bool) { return false, false, false },
		Sites:         func(context.Context, *catalog.Config) []opsv1.ConfigSite { return nil },
	}
	deps.Rollouts = rollouts.NewRunner(rollouts.Deps{
		Store: r.store, StatusOf: StatusForRollouts(deps), IsCopy: func(*catalog.Config) bool { return false },
		Budget: budget.New(budget.Limits{Work: budget.DefaultWork}), Log: deps.Log,
	})
	var running sync.WaitGroup
	running.Go(func() { _ = deps.Rollouts.Run(t.Context()) })
	t.Cleanup(running.Wait)
	r.routes = New(deps).Routes()
	hooks := httpd.Hooks{Authorize: account.Authorize(r.accounts.Authorizer)}
	r.server = httpapitest.Server(t, httpd.DefaultConfig(), hooks, r.routes...)
	return r.as("ann", "rw *:*:*")
}

func (r rig) as(user string, permissions ...string) rig {
	r.token = r.accounts.AddUser(user, permissions...)
	return r
}

func (r rig) send(status int, request, body string) string {
	r.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	headers := []string{"Authorization", "Bearer " + r.token}
	var answer httpapitest.WireAnswer
	if r.url == "" {
		answer = httpapitest.AskAndWait(r.t, r.server, httpapitest.WireRequest{Method: method, Target: base + target, Body: body, Headers: headers})
	} else {
		answer, _ = httpapitest.Send(r.t, method, r.url+target, body, headers...)
	}
	if answer.Status != status {
		r.t.Fatalf("%s: status %d, want %d: %.300s", request, answer.Status, status, answer.Body)
	}
	return answer.Body
}

func call[T any](r rig, status int, request, body string) (answer T) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.send(status, request, body)), &answer); err != nil {
		r.t.Fatalf("%s: %v", request, err)
	}
	return answer
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func (r rig) names(request string) (names []string) {
	r.t.Helper()
	for _, c := range call[opsv1.Configs](r, 200, request, "").Configs {
		names = append(names, c.String())
	}
	return names
}

func TestLifeOfAConfiguration(t *testing.T) {
	r := newRig(t)
	const k, first = "?namespace=dev&dataId=a.yml", "\ufeffa: 1\r\nb: <商店>"
	equal(t, "create", call[opsv1.ConfigOutcome](r, 200, "PUT /config"+k+"&ifVersion=0&app=shop&message=first", first).Change, "created")
	equal(t, "same content", call[opsv1.ConfigOutcome](r, 200, "PUT /config"+k, first).Change, "unchanged")
	equal(t, "raw content", r.send(200, "GET /config"+k+"&raw=true", ""), first)
	equal(t, "attributes", call[opsv1.ConfigOutcome](r, 200, "PUT /config"+k+"&description=x&dryRun=true", first).Attributes, []string{"description"})
	r.as("bob", "w dev:*:config/*").send(200, "PUT /config"+k+"&ifVersion=1", "\ufeffa: 2\r\nb: <商店>")

	c := call[opsv1.Config](r, 200, "GET /config"+k, "")
	equal(t, "kept attributes", c.ConfigAttributes, opsv1.ConfigAttributes{Type: "yaml", App: "shop"})
	equal(t, "author", c.Author, opsv1.ConfigAuthor{User: "bob", From: "127.0.0.1", API: "operator"})
	equal(t, "the other change", call[opsv1.Error](r, 409, "PUT /config"+k+"&ifVersion=1", "a: 3").Config.Current.Author.User, "bob")
	if diff := call[opsv1.ConfigDiff](r, 200, "GET /config/diff"+k, "").Diff; !strings.Contains(diff, "\n-\ufeffa: 1\r\n+\ufeffa: 2\r\n") {
		t.Errorf("difference %q", diff)
	}

	r.send(200, "POST /config/rollback"+k, "")
	equal(t, "after the rollback", r.send(200, "GET /config"+k+"&raw=true", ""), first)
	r.send(200, "DELETE /config"+k, "")
	r.send(404, "DELETE /config"+k, "")
	r.send(404, "GET /config"+k, "")
	equal(t, "list", r.names("GET /configs?namespace=dev"), nil)
	equal(t, "list with deleted", r.names("GET /configs?namespace=dev&deleted=true"), []string{"dev/DEFAULT_GROUP/a.yml"})
	r.send(400, "POST /config/rollback"+k+"&version=4", "")
	r.send(200, "POST /config/rollback"+k+"&version=2", "")

	var story []string
	for _, v := range call[opsv1.ConfigVersions](r, 200, "GET /config/versions"+k, "").Versions {
		story = append(story, fmt.Sprint(v.Version, " ", v.Change, " ", v.CopyOf, " ", v.Live, " ", v.Message, v.Content))
	}
	equal(t, "versions", story, []string{"5 created 2 true ", "4 deleted 0 false ", "3 updated 1 false ", "2 updated 0 false ", "1 created 0 false first"})
	equal(t, "elsewhere", call[opsv1.Error](r, 404, "GET /config?dataId=a.yml", "").Config.Elsewhere, []opsv1.ConfigKey{c.ConfigKey})
}

func TestRefusals(t *testing.T) {
	r := newRig(t)
	const secret = "hunter2"
	for _, c := range []struct {
		status              int
		request, body, want string
	}{
		{400, "PUT /config", secret, "dataId is missing"},
		{400, "PUT /config?dataId=a/b", secret, `contains '/'`},
		{400, "PUT /config?dataId=a", " \n", "blank"},
		{400, "PUT /config?dataId=a", secret + "\n\xc9\xcc", "line 2"},
		{400, "PUT /config?dataId=a", "\xff\xfeh\x00", "save text as UTF-8"},
		{400, "PUT /config?dataId=a&type=ini", secret, "not a type"},
		{400, "PUT /config?dataId=a&dryRun=yes", secret, "neither true nor false"},
		{400, "PUT /config?dataId=a&dryRun", secret, "dryRun has no value"},
		{400, "PUT /config?dataId=a&dry_run=true", secret, "write dryRun"},
		{400, "PUT /config?dataId=a&ifVersion=", secret, "ifVersion has no value"},
		{400, "DELETE /config?dataId=a&if-version=3", "", "write ifVersion"},
		{400, "POST /configs/import?dryrun=true", "", "write dryRun"},
		{400, "POST /configs/apply?dry-run=true", `{"changes":[{"dataId":"a","content":"1"}]}`, "body"},
		{400, "PUT /config?dataId=a&percent=10", secret, "/config/gray"},
		{400, "PUT /config/gray?dataId=a", secret, "exactly one"},
		{400, "PUT /config/gray?dataId=a&tag=t&percent=5", secret, "exactly one"},
		{400, "PUT /config/gray?dataId=a&label=zone", secret, "key=value"},
		{413, "PUT /config?dataId=a", secret + strings.Repeat("x", 1<<20), "1048583 bytes, and the limit is 1048576"},
		{422, "PUT /config?dataId=a.yaml", secret + " broken", `"syntax":true,"line":2,"column":3`},
		{400, "POST /configs/apply", `{"changes":[{"dataId":"a","content":` + secret, "not valid JSON"},
		{400, "POST /configs/apply", `{"dry_run":true,"changes":[{"dataId":"a","content":"1"}]}`, "dry_run"},
		{400, "POST /configs/apply?dryRun=true", `{"changes":[{"dataId":"a","content":"1"}]}`, "body"},
		{400, "POST /configs/apply", `{"changes":[{"dataId":"a","content":"1"},{"dataId":"a","delete":true}]}`, "twice"},
		{400, "POST /configs/apply", `{"changes":[{"dataId":"a","content":"1"},{"dataId":"b"}]}`, "public/DEFAULT_GROUP/b: the content is blank"},
		{409, "POST /configs/apply", `{"changes":[{"dataId":"a","content":"1"},{"dataId":"b","content":"1","ifVersion":3}]}`, "does not exist"},
		{400, "POST /configs/apply", `{"prune":true}`, "needs a source"},
		{400, "POST /configs/apply", `{"changes":[` + strings.Repeat("0,", configs.MaxChanges) + `0]}`, "100001 changes"},
	} {
		if got := r.send(c.status, c.request, c.body); !strings.Contains(got, c.want) || strings.Contains(got, secret) {
			t.Errorf("%s: %s; want %q and no content", c.request, got, c.want)
		}
	}
	equal(t, "stored", r.store.Stats().Usage, catalog.Usage{})
	equal(t, "forced", call[opsv1.ConfigOutcome](r, 200, "PUT /config?dataId=a.yaml&force=true", "broken").Warning, syntaxError{}.Error())
}

func TestGrayRelease(t *testing.T) {
	r := newRig(t)
	key := catalog.Key{Group: defaultGroup, DataID: "a"}
	r.send(200, "PUT /config?dataId=a", "1")
	for i := range 200 {
		l := r.store.NewListener(catalog.Client{GRPC: true, Address: fmt.Sprint("10.0.0.", i), App: "shop"}, 0, func() {})
		if _, err := l.Listen(t.Context(), []configs.Known{{Key: key, MD5: catalog.Sum("1")}}); err != nil {
			t.Fatal(err)
		}
	}
	r.send(404, "PUT /config/gray?dataId=a&percent=10", "")
	r.send(200, "PUT /config/gray?dataId=a&percent=10", "2")
	r.send(200, "PUT /config/gray?dataId=a&percent=50", "")
	status := call[opsv1.ConfigStatus](r, 200, "GET /config/status?dataId=a&limit=5", "")
	share := status.Releases["percent"].Total
	if share < 80 || share > 120 || status.Current != 200-share || len(status.Listeners) != 5 {
		t.Errorf("status %+v", status)
	}
	equal(t, "by application", status.Apps["shop"], status.ConfigCount)
	first := status.Listeners[0]
	equal(t, "first listener", []any{first.Version, first.Wanted, first.Gray, first.Protocol}, []any{int64(1), int64(3), "percent", "grpc"})

	r.send(200, "PUT /config/gray?dataId=a&tag=t", "3")
	equal(t, "gray content", call[opsv1.Config](r, 200, "GET /config?dataId=a&gray=tag_t", "").Content, "3")
	r.send(400, "POST /config/promote?dataId=a", "")
	r.send(200, "DELETE /config/gray?dataId=a&gray=tag_t", "")
	r.send(409, "POST /config/promote?dataId=a&ifVersion=2", "")
	r.send(200, "POST /config/promote?dataId=a&ifVersion=3", "")
	c := call[opsv1.Config](r, 200, "GET /config?dataId=a", "")
	equal(t, "promoted", []any{c.Content, c.CopyOf, len(c.Releases)}, []any{"2", int64(3), 0})
	r.send(404, "DELETE /config/gray?dataId=a", "")
}

func TestApplyPrunesOnlyItsOwn(t *testing.T) {
	r := newRig(t)
	r.send(200, "PUT /config?dataId=foreign", "1")
	r.send(200, "PUT /config?dataId=adopted", "1")
	apply := func(r rig, status int, options, changes string) opsv1.ConfigOutcomes {
		t.Helper()
		return call[opsv1.ConfigOutcomes](r, status, "POST /configs/apply", `{"source":"git","prune":true,`+options+`"changes":[`+changes+`]}`)
	}
	apply(r, 200, `"namespace":"dev",`, `{"dataId":"other","content":"1"}`)
	got := apply(r, 200, "", `{"dataId":"a","content":"1"},{"dataId":"b","content":"1"},{"dataId":"adopted","content":"2"}`)
	equal(t, "first", got.Counts, map[string]int{"created": 2, "updated": 1})
	r.send(200, "PUT /config?dataId=b", "edited by hand")

	refusal := r.as("bob", "rw public:*:config/a").send(403, "POST /configs/apply", `{"source":"git","prune":true,"changes":[{"dataId":"a","content":"2"}]}`)
	if strings.Contains(refusal, "/b") {
		t.Errorf("the refusal names a configuration that the user may not read: %s", refusal)
	}
	apply(r, 409, "", `{"dataId":"a","content":"1"}`)
	got = apply(r, 200, `"dryRun":true,"diff":true,"accept":["*"],`, `{"dataId":"a","content":"1"}`)
	equal(t, "dry run", got.Counts, map[string]int{"unchanged": 1, "deleted": 1})
	if !strings.Contains(got.Outcomes[1].Diff, "-edited by hand") {
		t.Errorf("difference %q", got.Outcomes[1].Diff)
	}
	equal(t, "after the dry run", len(r.names("GET /configs")), 4)
	apply(r, 200, `"accept":["hotfix public/DEFAULT_GROUP/b@2"],`, `{"dataId":"a","content":"1"}`)
	equal(t, "left", r.names("GET /configs?namespace=*"),
		[]string{"dev/DEFAULT_GROUP/other", "public/DEFAULT_GROUP/a", "public/DEFAULT_GROUP/adopted", "public/DEFAULT_GROUP/foreign"})
}

func TestApplyImportsHistoryOnce(t *testing.T) {
	r := newRig(t)
	const request = `{"changes":[{"dataId":"a","content":"2","original":{"time":3000,"by":"eve"},
		"past":[{"content":"1","original":{"time":1000,"by":"dan","from":"fe80::1%eth0"}},{"delete":true,"original":{"time":2000}}]}]}`
	r.send(200, "POST /configs/apply", request)
	equal(t, "repeat", call[opsv1.ConfigOutcomes](r, 200, "POST /configs/apply", request).Counts, map[string]int{"unchanged": 1})
	var story []string
	for _, v := range call[opsv1.ConfigVersions](r, 200, "GET /config/versions?dataId=a", "").Versions {
		story = append(story, fmt.Sprint(v.Time, " ", v.Change, " ", v.Author.User, " ", v.Author.Stated, " ", v.Author.From, " ", v.Author.StatedFrom))
	}
	equal(t, "versions", story, []string{"3000 created ann eve 127.0.0.1 ", "2000 deleted ann  127.0.0.1 ", "1000 created ann dan 127.0.0.1 fe80::1"})
}

func TestExportAndImport(t *testing.T) { synctest.Test(t, testExportAndImport) }

func testExportAndImport(t *testing.T) {
	r := newRigInMemory(t)
	r.send(200, "PUT /config?dataId=a.yaml&description=x", "a: 1\r\n")
	r.send(200, "PUT /config?dataId=b&group=secret", "2")
	r.send(200, "PUT /config/gray?dataId=c&tag=t", "3")
	all := r.send(200, "GET /configs/export", "")
	part := r.as("bob", "r public:DEFAULT_GROUP:config/*").send(200, "GET /configs/export", "")
	counts := func(query, zip string) map[string]int {
		t.Helper()
		return call[opsv1.ConfigOutcomes](r, 200, "POST /configs/import?namespace=dev"+query, zip).Counts
	}
	equal(t, "preview", counts("&dryRun=true", all), map[string]int{"created": 2})
	equal(t, "the export of a user", counts("", part), map[string]int{"created": 1})
	equal(t, "a selection", counts("&dryRun=true&policy=skip", r.send(200, "POST /configs/export?names=secret/b", "")), map[string]int{"created": 1})
	r.send(404, "POST /configs/export?names=secret/b,secret/gone", "")
	r.send(404, "POST /configs/export?names=DEFAULT_GROUP/c", "") // it has only a gray release
	r.as("carol", "r public:DEFAULT_GROUP:config/*").send(404, "POST /configs/export?names=secret/b", "")
	r.send(400, "POST /configs/export", "")
	r.send(400, "POST /configs/export?names=a.yaml", "")
	equal(t, "equal contents stop nothing", counts("&dryRun=true", all), map[string]int{"created": 1, "unchanged": 1})
	r.as("eve", "w dev:DEFAULT_GROUP:config/*").send(403, "POST /configs/import?namespace=dev&policy=skip", all)
	r.send(400, "POST /configs/import?namespace=dev", "no archive")
	equal(t, "skip", counts("&policy=skip", all), map[string]int{"created": 1, "skipped": 1})
	equal(t, "overwrite", counts("&policy=overwrite", all), map[string]int{"unchanged": 2})
	c := call[opsv1.Config](r, 200, "GET /config?namespace=dev&dataId=a.yaml", "")
	equal(t, "imported", []string{c.Content, c.Type, c.Description}, []string{"a: 1\r\n", "yaml", "x"})

	r.log.Clustered.Store(true)
	r.log.Cut.Store(true)
	r.send(503, "GET /configs/export", "") // an archive cannot say that it is outdated
}

func TestUnchangedNeedsOnlyReading(t *testing.T) {
	r := newRig(t)
	for _, key := range []string{"dataId=pub1", "dataId=pub2", "dataId=secret", "group=SHOP&dataId=a"} {
		r.send(200, "PUT /config?namespace=dev&"+key, "1")
	}
	shop := r.as("shop", "rw dev:SHOP:config/*", "r dev:DEFAULT_GROUP:config/pub*")
	zip := shop.send(200, "GET /configs/export?namespace=dev", "")
	for policy, change := range map[string]string{"overwrite": "unchanged", "skip": "skipped"} {
		equal(t, policy, call[opsv1.ConfigOutcomes](shop, 200, "POST /configs/import?namespace=dev&policy="+policy, zip).Counts, map[string]int{change: 3})
	}
	const apply = "POST /configs/apply?namespace=dev"
	with := func(change string) string {
		return `{"changes":[{"dataId":"pub1","content":"1"},{"group":"SHOP","dataId":"a","content":"2"},{` + change + `}]}`
	}
	for _, change := range []string{
		`"dataId":"pub2","content":"2"`, `"dataId":"pub2","content":"1","app":"x"`, `"dataId":"pub2","delete":true`, `"dataId":"pub2","content":"1","ifVersion":7`,
		`"dataId":"pub2","content":"1","gray":{"percent":5}`, `"dataId":"pub3","content":"1"`, `"dataId":"secret","content":"1"`,
	} {
		if got := shop.send(403, apply, with(change)); strings.Contains(got, "pub1") {
			t.Errorf("%s: the refusal names the unchanged configuration: %s", change, got)
		}
	}
	var story []string
	for _, o := range call[opsv1.ConfigOutcomes](shop, 200, apply, with(`"dataId":"pub2","content":"1"`)).Outcomes {
		story = append(story, fmt.Sprint(o.DataID, " ", o.Change, " ", o.Version))
	}
	equal(t, "outcomes", story, []string{"pub1 unchanged 1", "a updated 2", "pub2 unchanged 1"})
}

func TestLists(t *testing.T) {
	r := newRig(t)
	r.send(200, "PUT /config?dataId=test_1&tags=a,b", "x=1\nurl=jdbc:MySQL://db\n")
	r.send(200, "PUT /config?dataId=test23.json&namespace=dev", "{}")
	r.send(200, "PUT /config/gray?dataId=z&tag=t", "1")
	one := "public/DEFAULT_GROUP/test_1"
	two := "dev/DEFAULT_GROUP/test23.json"
	z := "public/DEFAULT_GROUP/z"
	for query, want := range map[string][]string{
		"": {two, one, z}, "search=EST": {two, one}, "dataId=test_*": {one}, "dataId=test": nil, "text=mysql": {one}, "type=json,xml": {two},
		"tag=b": {one}, "gray=true": {z}, "order=changed": {z, two, one}, "offset=1&limit=1": {one}, "after=" + one: {z},
	} {
		equal(t, query, r.names("GET /configs?namespace=*&"+query), want)
	}
	found := call[opsv1.Configs](r, 200, "GET /configs?text=mysql", "").Configs[0]
	equal(t, "matches", found.Matches, []opsv1.ConfigMatch{{Line: 2, Text: "url=jdbc:MySQL://db"}})
	equal(t, "content without asking", found.Content, "")
	page := call[opsv1.Configs](r, 200, "GET /configs?namespace=*&limit=1&content=true", "")
	equal(t, "page", []any{page.Total, page.Next, page.Configs[0].Content}, []any{3, two, "{}"})
}

func TestPermissionsForEachKey(t *testing.T) {
	r := newRig(t)
	r.send(200, "PUT /config?namespace=prod&group=pay&dataId=db", "pay")
	r.send(200, "PUT /config?namespace=prod&group=hr&dataId=db", "secret")
	const hr = "?namespace=prod&group=hr&dataId=db"

	pay := r.as("pay", "r prod:pay:config/*", "rw prod:*:naming/*")
	equal(t, "list", pay.names("GET /configs?namespace=*"), []string{"prod/pay/db"})
	equal(t, "search", pay.names("GET /configs?namespace=*&text=secret"), nil)
	equal(t, "writable", call[opsv1.Config](pay, 200, "GET /config?namespace=prod&group=pay&dataId=db", "").Writable, false)
	equal(t, "elsewhere", len(call[opsv1.Error](r.as("dev", "r dev:*:*"), 404, "GET /config?namespace=dev&dataId=db", "").Config.Elsewhere), 0)
	for _, request := range []string{
		"GET /config", "GET /config/versions", "GET /config/diff", "GET /config/status", "GET /configs/listeners", "PUT /config", "DELETE /config",
		"PUT /config/gray", "DELETE /config/gray", "POST /config/promote", "POST /config/rollback",
	} {
		pay.send(403, request+hr, "")
	}
	pay.send(403, "POST /configs/apply", "{}")
	pay.send(403, "POST /configs/apply?namespace=prod", `{"changes":[{"group":"pay","dataId":"db","content":"x"}]}`)
	pay.send(403, "POST /configs/apply?namespace=prod", `{"dryRun":true,"changes":[{"group":"hr","dataId":"db","content":"x"}]}`)
	review := call[opsv1.ConfigOutcomes](pay, 200, "POST /configs/apply?namespace=prod", `{"dryRun":true,"changes":[{"group":"pay","dataId":"db","content":"x"}]}`)
	equal(t, "dry run of a reader", review.Counts, map[string]int{"updated": 1})

	writer := r.as("writer", "w prod:*:config/*")
	for status, query := range map[int]string{200: "&dryRun=true&diff=true", 409: "&ifVersion=7"} {
		if got := writer.send(status, "PUT /config"+hr+query, "guess"); strings.Contains(got, "secret") || strings.Contains(got, catalog.Sum("secret").String()) {
			t.Errorf("a user who may only write got %s", got)
		}
	}
}

func TestEvents(t *testing.T) {
	r := newRig(t)
	request, _ := http.NewRequestWithContext(t.Context(), "GET", r.url+"/configs/events?namespace=*", nil)
	request.Header.Set("Authorization", "Bearer "+r.as("dev", "r dev:*:config/*").token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	next := func() (event string) {
		for lines.Scan() && lines.Text() != "" {
			event += lines.Text() + "\n"
		}
		return event
	}
	equal(t, "first event", next(), "event: ready\ndata: {}\n")
	r.send(200, "PUT /config?namespace=prod&dataId=a", "secret")
	r.send(200, "PUT /config?namespace=dev&dataId=a&message=why", "secret")
	if got := next(); !strings.HasPrefix(got, "event: change\ndata: {\"namespace\":\"dev\"") || !strings.Contains(got, `"message":"why"`) || strings.Contains(got, "secret") {
		t.Errorf("got %q", got)
	}
}

func TestOneUserCannotTakeAllEventStreams(t *testing.T) {
	r := newRig(t)
	follow := func(r rig) int {
		request, _ := http.NewRequestWithContext(t.Context(), "GET", r.url+"/configs/events", nil)
		request.Header.Set("Authorization", "Bearer "+r.token)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = response.Body.Close() })
		return response.StatusCode
	}
	taken := 0
	for taken < 256 && follow(r) == 200 {
		taken++
	}
	if status := follow(r.as("bob", "r *:*:*")); status != 200 || taken < 100 {
		t.Errorf("status %d after %d streams of another user", status, taken)
	}
}

func FuzzDecodeApply(f *testing.F) {
	f.Add(`{"namespace":"dev","changes":[{"dataId":"a","content":"[,\"","gray":{"percent":5},"past":[{"delete":true,"original":{"from":"::1"}}]}]}`)
	f.Add(`{"changes":[null,{"dataId":"b"}]}`)
	f.Fuzz(func(t *testing.T, body string) {
		if _, changes, err := decodeApply(body, ""); err == nil && len(changes) > arrayElements(body) {
			t.Errorf("%d changes, but %d elements were counted", len(changes), arrayElements(body))
		}
	})
}

func TestGrayAddressesMustBeAbleToMatch(t *testing.T) {
	r := newRig(t)
	for _, addresses := range []string{"10.0.0.0/24", "10.0.0.*", "10.0.0.1,10.0.0.7:8080", "10.0.0.1%3B10.0.0.2", "10.0.0.1+10.0.0.2", "10.0.0.256", "10.0.0.1-9", ","} {
		r.send(400, "PUT /config/gray?dataId=a&addresses="+addresses, "1")
	}
	r.send(400, "POST /configs/apply", `{"changes":[{"dataId":"a","content":"1","gray":{"addresses":"10.0.0.0/24"}}]}`)
	r.send(200, "PUT /config/gray?dataId=a&addresses=10.0.0.1,+fd00::7,orders-0.prod,", "1")
}

// alone is the reach of a server without other sites.
type alone struct{}

func (alone) OnlyHere(catalog.Key) bool  { return false }
func (alone) Upstream() []string         { return nil }
func (alone) NotAt(catalog.Key) []string { return nil }
