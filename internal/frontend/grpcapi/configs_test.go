package grpcapi

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

// configClient is a connection for configurations, with the headers of its calls.
type configClient struct {
	*connection
	*stream
	head grpcv2.Head
}

// configClient connects the SDK for a language from an IP address. labels are further members of
// the setup's labels.
func (r *rig) configClient(language, ip, labels string) *configClient {
	c := r.connect()
	s := c.open()
	s.sayAs(ip, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-`+language+`-Client:v3","abilityTable":{"fuzzyWatch":true},"labels":{"module":"config"`+labels+`}}`)
	s.one(grpcv2.SetupAck)
	return &configClient{connection: c, stream: s, head: grpcv2.Head{ClientIP: ip, Headers: map[string]string{}}}
}

func (r *rig) java() *configClient { return r.configClient("Java", "10.1.1.1", "") }

// ask makes a call about a configuration, written "namespace/group/dataId", with further members.
// The namespace "-" is left out.
func (c *configClient) ask(requestType, key, members string) answer {
	c.r.t.Helper()
	return c.callAs(c.r.t.Context(), c.head, requestType, "{"+keyMembers(key)+members+"}")
}

func keyMembers(key string) string {
	k := parseKey(key)
	members := fmt.Sprintf(`"dataId":%q,"group":%q`, k.DataID, k.Group)
	if k.Namespace != "-" {
		members += fmt.Sprintf(`,"tenant":%q`, k.Namespace)
	}
	return members
}

func parseKey(key string) catalog.Key {
	parts := strings.SplitN(key, "/", 3)
	return catalog.Key{Namespace: parts[0], Group: parts[1], DataID: parts[2]}
}

func (c *configClient) publish(key, content, members string) answer {
	c.r.t.Helper()
	text, _ := json.Marshal(content)
	return c.ask(grpcv2.ConfigPublish, key, `,"content":`+string(text)+members)
}

// fetch reads as the listener of an SDK does, and returns the content or the error code.
func (c *configClient) fetch(key string) string {
	c.r.t.Helper()
	c.head.Headers["notify"] = "true"
	defer delete(c.head.Headers, "notify")
	return c.get(key)
}

func (c *configClient) get(key string) string {
	c.r.t.Helper()
	got := c.ask(grpcv2.ConfigQuery, key, "")
	if got.kind != grpcv2.ConfigQueryResponse {
		c.r.t.Fatal(got)
	}
	if got.code() != 0 {
		return fmt.Sprint(got.code())
	}
	return got.body["content"].(string)
}

// listen listens to keys, each followed by "=" and the content that the client has, if it has one.
// It returns the changed keys, or the error code.
func (c *configClient) listen(entries ...string) string {
	c.r.t.Helper()
	var list []string
	for _, e := range entries {
		key, content, has := strings.Cut(e, "=")
		sum := ""
		if has {
			sum = catalog.Sum(content).String()
		}
		list = append(list, fmt.Sprintf(`{%s,"md5":%q}`, keyMembers(key), sum))
	}
	got := c.callAs(c.r.t.Context(), c.head, grpcv2.ConfigListen, `{"configListenContexts":[`+strings.Join(list, ",")+`]}`)
	if got.kind != grpcv2.ConfigListenResponse {
		c.r.t.Fatal(got)
	}
	if got.code() != 0 {
		return fmt.Sprint(got.code())
	}
	list = nil
	for _, k := range got.body["changedConfigs"].([]any) {
		list = append(list, keyIn(k.(map[string]any)))
	}
	return strings.Join(list, " ")
}

func keyIn(m map[string]any) string {
	if m["tenant"] == nil {
		m["tenant"] = "-"
	}
	return fmt.Sprint(m["tenant"], "/", m["group"], "/", m["dataId"])
}

// noticed acknowledges the new notices, and returns their keys in sorted order.
func (s *stream) noticed() string {
	var list []string
	for _, a := range s.take() {
		if a.kind == grpcv2.ConfigNotify {
			list = append(list, keyIn(a.body))
		}
		s.ack(a)
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

// noticedWithin returns the seconds at which notices arrive.
func (c *configClient) noticedWithin(d time.Duration) (seconds []int) {
	for n := 0; n <= int(d.Seconds()); n++ {
		if c.noticed() != "" {
			seconds = append(seconds, n)
		}
		time.Sleep(time.Second)
	}
	return seconds
}

func (r *rig) set(key, content string) {
	r.t.Helper()
	configstest.Publish(r.t, r.configs, parseKey(key), content)
	synctest.Wait()
}

func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestConfigContentIsKept(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.java()
		for _, content := range []string{"a", "\ufeffa=1\r\nb=2\n\r\n", "\n\n名称: 😀\u2028\x00\x7f\"\\\t \n\n"} {
			c.publish("n/g/配置.yaml", content, "")
			expect(t, "query", c.get("n/g/配置.yaml"), content)
			expect(t, "listen", c.listen("n/g/配置.yaml="+content), "")
		}
		c.publish("n/g/a", "a", "")
		expect(t, "md5", fmt.Sprint(c.ask(grpcv2.ConfigQuery, "n/g/a", "").body["md5"]), "0cc175b9c0f1b6a831c399e269772661")
		if got := c.ask(grpcv2.ConfigPublish, "n/g/a", ",\"content\":\"\xff\""); got.code() == 0 || c.get("n/g/a") != "a" {
			t.Errorf("content that is not UTF-8: got %v", got)
		}
	})
}

// Every spelling of the default namespace names the same configuration, and each client gets its
// own spelling back.
func TestConfigNamespaceSpellings(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		noticeOf := map[string]string{"-": "-", "": "-", " ": "-", "public": "public"}
		for writes := range noticeOf {
			for reads, notice := range noticeOf {
				writer := r.java()
				reader := r.java()
				key := reads + "/g/d"
				expect(t, "missing", reader.listen(key), "")
				writer.publish(writes+"/g/d", "a", "")
				expect(t, "notice", reader.noticed(), notice+"/g/d")
				expect(t, "listen", reader.listen(key), key)
				expect(t, "query", reader.fetch(key), "a")
				writer.ask(grpcv2.ConfigRemove, writes+"/g/d", "")
				expect(t, "notice of the removal", reader.noticed(), notice+"/g/d")
				expect(t, "query after the removal", reader.fetch(key), "300")
				writer.ask(grpcv2.ConfigRemove, writes+"/g/d", "")
				expect(t, "second removal", reader.noticed(), "")
				reader.session.Closed(false)
			}
		}
		if s := r.configs.Stats(); s.Listeners != 0 || s.Listens != 0 {
			t.Errorf("after all listeners have left: %+v", s)
		}
		// Nacos 2.x refuses such a namespace, but it may have been imported from 1.x.
		c := r.java()
		expect(t, "unused namespace", c.get("旧.ns/g/d"), "400")
		r.set("旧.ns/g/d", "a")
		expect(t, "used namespace", c.get("旧.ns/g/d"), "a")
	})
}

func TestConfigNoticesAreRepeated(t *testing.T) {
	for name, tt := range map[string]struct {
		language string
		then     func(*configClient)
		want     string
	}{
		"Java does nothing":     {"Java", func(*configClient) {}, "[9 27]"},
		"Go does nothing":       {"Go", func(*configClient) {}, "[2 6 14 30]"},
		"an application reads":  {"Python", func(c *configClient) { c.get("n/g/d") }, "[2 6 14 30]"},
		"the listener reads":    {"Python", func(c *configClient) { c.fetch("n/g/d") }, "[]"},
		"it listens with it":    {"Go", func(c *configClient) { c.listen("n/g/d=new") }, "[]"},
		"it listens to another": {"Python", func(c *configClient) { c.listen("n/g/other") }, "[2 6 14 30]"},
		"it stops listening": {"Go", func(c *configClient) {
			c.call(grpcv2.ConfigListen, `{"listen":false,"configListenContexts":[{`+keyMembers("n/g/d")+`}]}`)
		}, "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				c := r.configClient(tt.language, "10.1.1.1", "")
				c.listen("n/g/d")
				r.set("n/g/d", "new")
				expect(t, "first notice", c.noticed(), "n/g/d")
				tt.then(c)
				expect(t, "seconds of the repeats", fmt.Sprint(c.noticedWithin(time.Minute)), tt.want)
				if c.connection.status() != nil {
					t.Error("the connection was closed")
				}
			})
		})
	}
}

// The Go SDK learns from the answer to one listen of all changes whose notices it has lost.
func TestConfigListenNamesLostNotices(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		for language, want := range map[string]string{"Go": "n/Go/b n/Go/a", "Java": "n/Java/b"} {
			c := r.configClient(language, "10.1.1.1", "")
			prefix := "n/" + language + "/"
			c.listen(prefix+"a", prefix+"b", prefix+"fetched", prefix+"unchanged")
			for _, name := range []string{"a", "b", "fetched"} {
				r.set(prefix+name, "new")
			}
			c.noticed()
			c.fetch(prefix + "fetched")
			expect(t, language, c.listen(prefix+"b"), want)
			expect(t, language+" again", c.listen(prefix+"b=new"), "")
			c.get(prefix + "a")
			behind := slices.ContainsFunc(r.configs.ListenStatuses(configs.ListenQuery{}), func(h configs.ListenStatus) bool { return h.Key.Group == language && !h.Current })
			if behind != (language == "Java") { // whose query was one of the application
				t.Errorf("%s: a listener is behind: %v", language, behind)
			}
		}
	})
}

// The listener of the Python SDK queries like an application, and then does not listen again.
func TestConfigPythonListenerIsCurrentAfterItsQuery(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.configClient("Python", "10.1.1.1", "")
		c.listen("n/g/d")
		current := func() string { return fmt.Sprint(r.configs.ListenStatuses(configs.ListenQuery{})[0].Current) }
		r.set("n/g/d", "new")
		c.noticed()
		expect(t, "listen", c.listen("n/g/d"), "n/g/d")
		expect(t, "before the query", current(), "false")
		c.get("n/g/d")
		expect(t, "after the query of the listener", current(), "true")

		r.set("n/g/d", "newer")
		c.get("n/g/d")
		expect(t, "after a query of the application", current(), "false")
	})
}

// The module of nginx answers a notice with a query without headers, and never listens again.
func TestConfigUnknownClientIsCurrentAfterItsQuery(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.configClient("Unknown", "10.1.1.1", "")
		c.listen("n/g/d")
		current := func() string { return fmt.Sprint(r.configs.ListenStatuses(configs.ListenQuery{})[0].Current) }
		for _, content := range []string{"new", "newer"} {
			r.set("n/g/d", content)
			expect(t, "notice", c.noticed(), "n/g/d")
			c.get("n/g/other")
			expect(t, "after a query for another key", current(), "false")
			c.get("n/g/d")
			expect(t, "after its query", current(), "true")
		}
		expect(t, "seconds of the repeats", fmt.Sprint(c.noticedWithin(time.Minute)), "[]")
	})
}

// A listener that does not read has one notice for each key, delays nobody, and is evicted in the
// end.
func TestConfigListenerThatDoesNotRead(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		slow := r.java()
		dead := r.java()
		quick := r.java()
		var keys []string
		for n := range 3 * maxRequests {
			keys = append(keys, fmt.Sprintf("n/g/d%03d", n))
		}
		for _, c := range []*configClient{slow, dead, quick} {
			c.listen(keys...)
			c.stick(c != quick)
		}
		for round := range 5 {
			for _, key := range keys {
				r.set(key, fmt.Sprint(round))
			}
			expect(t, "the quick one", quick.noticed(), strings.Join(keys, " "))
		}
		slow.stick(false)
		expect(t, "the slow one", slow.noticed(), strings.Join(keys, " "))
		for range stuckMax/(5*time.Second) + 1 {
			dead.call(grpcv2.HealthCheck, "{}")
			slow.call(grpcv2.HealthCheck, "{}")
			time.Sleep(5 * time.Second)
		}
		if s := dead.connection.status(); s == nil || !strings.Contains(s.Message, "read no pushes") || slow.connection.status() != nil {
			t.Errorf("closed with %v and %v, want only the first one closed", s, slow.connection.status())
		}
	})
}

// Clients that look the same behind a proxy each get the notices on their stream.
func TestConfigNoticesOnSharedConnection(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.java()
		second := c.open()
		second.sayAs("10.1.1.1", grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v3","labels":{"module":"config"}}`)
		c.listen("n/g/d")
		r.set("n/g/d", "a")
		expect(t, "first stream", c.noticed(), "n/g/d")
		expect(t, "second stream", second.noticed(), "n/g/d")
	})
}

func TestConfigGrayVersions(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const key = "n/g/d"
		writer := r.java()
		writer.publish(key, "normal", "")
		clients := []*configClient{
			r.configClient("Java", "10.1.1.2", ""), r.configClient("Java", "10.1.1.3", ""), r.configClient("Java", "10.1.1.20", ""),
			r.configClient("Go", "10.1.1.4", `,"app_Vipserver-Tag":"blue"`), r.configClient("Python", "10.1.1.5", `,"app_zone":"a"`),
		}
		held := slices.Repeat([]string{"normal"}, len(clients))
		// follow lets each client react to its notices as an SDK does.
		follow := func(what, want string) {
			t.Helper()
			for n, c := range clients {
				if c.noticed() != "" {
					held[n] = c.fetch(key)
				}
				expect(t, what+": listen", c.listen(key+"="+held[n]), "")
			}
			expect(t, what, strings.Join(held, " "), want)
		}
		gray := func(content string, rule catalog.Rule) {
			if _, err := r.configs.WriteOne(t.Context(), catalog.Change{Key: parseKey(key), Content: content, Gray: &rule}, catalog.Author{}); err != nil {
				t.Fatal(err)
			}
		}
		follow("at first", "normal normal normal normal normal")
		writer.publish(key, "beta", `,"additionMap":{"betaIps":"10.1.1.2","tag":"blue"}`)
		follow("beta", "beta normal normal normal normal")
		writer.publish(key, "beta", `,"additionMap":{"betaIps":"10.1.1.2,10.1.1.3"}`)
		follow("another address", "beta beta normal normal normal")
		writer.publish(key, "tag", `,"additionMap":{"tag":"blue"}`)
		gray("label", catalog.Rule{Label: "zone=a"})
		gray("all", catalog.Rule{Percent: 100})
		follow("all kinds", "beta beta all tag label")
		if got := clients[3].ask(grpcv2.ConfigQuery, key, ""); got.body["tag"] != nil {
			t.Errorf("the Go SDK cannot decode %v", got)
		}
		writer.ask(grpcv2.ConfigRemove, key, `,"tag":"beta"`)
		writer.ask(grpcv2.ConfigRemove, key, `,"tag":"blue"`)
		follow("two have ended", "all all all all label")

		writer.publish("n/g/only", "beta", `,"additionMap":{"betaIps":"10.1.1.6"}`)
		if got := r.configClient("Rust", "10.1.1.6", "").ask(grpcv2.ConfigQuery, "n/g/only", ""); got.body["contentType"] == nil {
			t.Errorf("the Rust SDK cannot decode %v", got)
		}
	})
}

func TestConfigPublishKeepsAttributesAndNamesTheAuthor(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		g.Grant("alice", "rw n:*:config/*")
		c := r.java()
		c.head.Headers["accessToken"] = g.token
		c.publish("n/g/d", "a: 1", `,"additionMap":{"type":"yaml","desc":"about","config_tags":"x","encryptedDataKey":"k"}`)
		c.publish("n/g/d", "a: 2", `,"additionMap":{"type":"","config_tags":"","src_user":"bob"}`)
		v := r.configs.Peek(parseKey("n/g/d")).Current
		expect(t, "attributes", fmt.Sprintf("%v %q", v.Attributes(), v.DataKey), `{yaml  about x    } ""`)
		expect(t, "author", fmt.Sprintf("%s %s %s %s", v.Author().User, v.Author().Stated, v.Author().From, v.Author().API), "alice bob 10.0.0.7 grpc")
	})
}

func TestConfigOnMemberThatIsBehind(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.java()
		r.set("n/g/d", "old")
		var query grpcv2.Payload
		query.Type = grpcv2.ConfigQuery
		if c.session.Blocks(&query) {
			t.Error("a query on a standalone server needs a goroutine")
		}
		r.configLog.Clustered.Store(true)
		r.configLog.Cut.Store(true)
		if !c.session.Blocks(&query) {
			t.Error("a query in a cluster blocks the connection")
		}
		expect(t, "existing", c.get("n/g/d"), "old")
		expect(t, "missing", c.get("n/g/other"), "400")
		expect(t, "a client that is ahead", c.listen("n/g/d=new"), "")
		expect(t, "notices", c.noticed(), "")
		for _, got := range []answer{c.publish("n/g/d", "a", ""), c.watchConfigs("n>>*>>*", "other+g+n")} {
			if got.kind == grpcv2.ErrorResponse || got.code() != grpcv2.CodeServerError {
				t.Errorf("got %v, want a failure of the request's own type", got)
			}
		}
		r.configLog.Cut.Store(false)
		time.Sleep(time.Second)
		expect(t, "when the member is current", c.noticed(), "n/g/d")
	})
}

func TestConfigLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := configs.DefaultConfig()
		cfg.MaxContent = 8
		cfg.MaxClientListens = 2
		c := newRig(t, func(p *Deps) { p.Configs, _ = configstest.Start(t, cfg, configs.Options{}) }).java()
		got := c.publish("n/g/d", "secret-12", "")
		if got.kind != grpcv2.ConfigPublishResponse || !strings.Contains(got.text, "9 bytes, and the limit is 8") || strings.Contains(got.text, "secret") {
			t.Errorf("got %v", got)
		}
		expect(t, "too many listens", c.listen("n/g/a", "n/g/b", "n/g/c"), "500")
		expect(t, "too many entries", c.listen(slices.Repeat([]string{"n/g/a"}, 1<<16+1)...), "400")
	})
}

func TestConfigPermissions(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		r.set("prod/pay/d", "mine")
		r.set("prod/shop/d", "secret")
		c := r.java()
		expect(t, "query without a login", c.get("prod/pay/missing"), "403")
		expect(t, "listen without a login", c.listen("prod/pay/d"), "403")

		g.Grant("alice", "rw prod:*:naming/*")
		g.Grant("alice", "r prod:pay:config/*")
		c.head.Headers["accessToken"] = g.token
		expect(t, "allowed", c.get("prod/pay/d"), "mine")
		expect(t, "forbidden", c.get("prod/shop/d"), "403")
		expect(t, "forbidden and missing", c.get("prod/shop/missing"), "300")
		for _, got := range []answer{c.publish("prod/pay/d", "a", ""), c.ask(grpcv2.ConfigRemove, "prod/pay/d", "")} {
			if got.code() != grpcv2.CodeForbidden || !strings.HasSuffix(g.LastRefusal(), `"w" on prod:pay:config/d`) {
				t.Errorf("a write: got %v, recorded as %q", got, g.LastRefusal())
			}
		}
		expect(t, "one batch", c.listen("prod/shop/missing=x", "prod/pay/d", "prod/shop/d"), "prod/pay/d")
		if refusals := r.configs.Refusals(); len(refusals) != 1 || refusals[0].Count != 2 || !strings.HasSuffix(g.LastRefusal(), `"r" on prod:shop:config/d`) {
			t.Errorf("refusals: %+v and %q", refusals, g.LastRefusal())
		}
		c.fetch("prod/pay/d")
		r.set("prod/shop/d", "secret 2")
		expect(t, "a forbidden change", c.noticed(), "")

		g.Revoke("alice", "r prod:pay:config/*")
		r.set("prod/pay/d", "not mine")
		expect(t, "after the revocation", fmt.Sprint(c.noticedWithin(recheckInterval)), "[]")
		g.Grant("alice", "r prod:pay:config/*")
		time.Sleep(recheckInterval)
		expect(t, "granted again", c.noticed(), "prod/pay/d")
		expect(t, "listen", c.listen("prod/pay/d=mine"), "prod/pay/d")
	})
}

// A client whose session was ended is made to call, so that it logs in again before it misses a
// change.
func TestConfigListenerAfterLogout(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		g.Grant("alice", "r n:*:config/*")
		c := r.java()
		c.head.Headers["accessToken"] = g.token
		c.listen("n/g/d")
		g.Apply(&auth.RevokeTokens{Name: "alice"})
		if got := c.noticedWithin(3 * recheckInterval); len(got) != 1 {
			t.Errorf("notices after %v s, want one", got)
		}
		expect(t, "old session", c.listen("n/g/d"), "403")
		c.head.Headers["accessToken"] = g.Login("alice")
		c.listen("n/g/d")
		r.set("n/g/d", "a")
		expect(t, "new session", c.noticed(), "n/g/d")
	})
}

func TestConfigSignatures(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		g.Grant("alice", "rw n:*:config/*")
		g.Apply(&auth.AddAccessKey{AccessKey: auth.AccessKey{ID: "key", Secret: "secret", User: "alice"}})
		c := r.java()
		c.head.Headers = authtest.ConfigHeaders("key", "secret", "n+g+")
		c.publish("n/g/d", "a", "")
		expect(t, "query", c.get("n/g/d"), "a")
		expect(t, "signed for another group", c.get("n/other/d"), "403")
		c.head.Headers = authtest.ConfigHeaders("key", "secret", "")
		expect(t, "listen", c.listen("n/g/d"), "n/g/d")
		c.head.Headers = authtest.ConfigHeaders("key", "wrong", "")
		expect(t, "wrong secret", c.listen("n/g/d"), "403")
	})
}

func (c *configClient) watchConfigs(pattern string, known ...string) answer {
	list, _ := json.Marshal(known)
	return c.callAs(c.r.t.Context(), c.head, grpcv2.ConfigFuzzyWatch,
		fmt.Sprintf(`{"groupKeyPattern":%q,"watchType":"WATCH","receivedGroupKeys":%s}`, pattern, list))
}

// fuzzyNews acknowledges the messages of fuzzy watches, and returns their changes in sorted order.
func (c *configClient) fuzzyNews() string {
	var list []string
	for got := c.take(); len(got) > 0; got = c.take() {
		for _, a := range got {
			contexts, _ := a.body["contexts"].([]any)
			for _, each := range contexts {
				list = append(list, fmt.Sprint(each.(map[string]any)["changedType"], " ", each.(map[string]any)["groupKey"]))
			}
			if a.kind == grpcv2.ConfigFuzzyChange {
				list = append(list, fmt.Sprint(a.body["changeType"], " ", a.body["groupKey"]))
			}
			c.ack(a)
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

func TestConfigFuzzyWatch(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		g.Grant("alice", "r n:g:config/*")
		for _, key := range []string{"n/g/a1", "n/g/a2", "n/g/b", "n/hidden/a1", "other/g/a1"} {
			r.set(key, "x")
		}
		var backup strings.Builder
		if err := r.configs.Backup()(&backup); err != nil {
			t.Fatal(err)
		}
		c := r.java()
		c.head.Headers["accessToken"] = g.token
		c.watchConfigs("n>>*>>a*", "a1+g+n", "a0+g+n")
		expect(t, "difference", c.fuzzyNews(), "ADD_CONFIG a2+g+n, DELETE_CONFIG a0+g+n")
		r.set("n/g/a3", "x")
		r.set("n/g/a1", "changed")
		r.set("n/hidden/a3", "x")
		if _, err := r.configs.WriteOne(t.Context(), catalog.Change{Action: catalog.Delete, Key: parseKey("n/g/a2")}, catalog.Author{}); err != nil {
			t.Fatal(err)
		}
		expect(t, "changes", c.fuzzyNews(), "CONFIG_CHANGED a3+g+n, DELETE_CONFIG a2+g+n")
		install, err := r.configs.Restore(strings.NewReader(backup.String()))
		if err != nil {
			t.Fatal(err)
		}
		install()
		expect(t, "after a restore", c.fuzzyNews(), "CONFIG_CHANGED a2+g+n, DELETE_CONFIG a3+g+n")

		for n := range maxConfigPatterns {
			if got := c.watchConfigs(fmt.Sprint("n>>g>>x", n)); (got.code() == grpcv2.CodePatternLimit) != (n == maxConfigPatterns-1) {
				t.Errorf("pattern %d: got %v", n+2, got)
			}
		}
		other := r.java()
		other.head = c.head
		if got := other.watchConfigs("n>>g>>y"); got.code() != 0 {
			t.Errorf("another client: got %v", got)
		}
		c.session.Closed(false)
		if n := r.configFuzzies.active.Load(); n != 1 {
			t.Errorf("%d patterns are left, want that of the other client", n)
		}
	})
}

// A blank data ID is no error in a listen, and the other names may then have any length.
func TestForbiddenListensKeepOnlyValidNames(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		c := r.java()
		c.head.Headers["accessToken"] = g.token
		expect(t, "listen", c.listen("prod/"+strings.Repeat("g", 100_000)+"/", "prod/pay/d"), "")
		if kept := r.configs.Stats().Listens; kept != 1 {
			t.Errorf("%d keys are kept, want only the valid one", kept)
		}
	})
}

func TestConfigFuzzyWatchFollowsPermissions(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		g.Grant("alice", "r n:g:config/*")
		r.set("n/g/a", "x")
		r.set("n/h/b", "x")
		c := r.java()
		c.head.Headers["accessToken"] = g.token
		c.watchConfigs("n>>*>>*")
		expect(t, "at first", c.fuzzyNews(), "ADD_CONFIG a+g+n")
		afterRecheck := func() (news string) {
			for range recheckInterval/tick + 2 {
				time.Sleep(tick)
				news += c.fuzzyNews()
			}
			return news
		}
		g.Grant("alice", "r n:h:config/*")
		expect(t, "new permission", afterRecheck(), "CONFIG_CHANGED b+h+n")

		g.Apply(&auth.RevokeTokens{Name: "alice"})
		r.set("n/g/c", "x")
		r.configFuzzies.noteAll() // as after a snapshot was installed
		expect(t, "after a logout", afterRecheck(), "")
		c.head.Headers["accessToken"] = g.Login("alice")
		c.get("n/g/a")
		expect(t, "new session", afterRecheck(), "CONFIG_CHANGED c+g+n")
	})
}

func TestClientCaches(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		asked := r.java()
		silent := r.java()
		others := []*configClient{r.configClient("Go", "10.1.1.1", ""), r.configClient("Java", "10.1.1.2", "")}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		reports := make(chan map[string]json.RawMessage)
		go func() { reports <- r.ClientCaches(ctx, "10.1.1.1", parseKey("public/g/d")) }()
		request := asked.one(grpcv2.ClientConfigMetric)
		expect(t, "keys", fmt.Sprint(request.body["metricsKeys"]), "[map[key:d+g type:cacheData] map[key:d+g type:snapshotData]]")
		asked.say("ClientConfigMetricResponse", fmt.Sprintf(`{"resultCode":200,"requestId":%q,"metrics":{"id":"report"}}`, request.body["requestId"]))
		silent.one(grpcv2.ClientConfigMetric)
		for _, c := range others {
			c.none("another SDK or address")
		}
		expect(t, "reports", fmt.Sprintf("%s", <-reports), `map[id:"report"]`)
	})
}
