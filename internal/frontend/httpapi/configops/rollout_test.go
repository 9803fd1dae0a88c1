package configops

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/rollouts"
)

// These tests have one server, and verdicts that they choose. Those of package server have clusters and failing programs.

const (
	orders       = "?namespace=dev&dataId=orders.yaml"
	startOrders  = "POST /config/rollout" + orders + "&hold=10s"
	wholeRollout = 30 * time.Second
)

// clientHealth decides how a client of these tests takes a roll call.
type clientHealth struct{ isSilent, isGone atomic.Bool }

func (h *clientHealth) HasAnswered(time.Time) bool { return !h.isSilent.Load() }

// withListeners publishes "old", and starts gRPC clients that fetch each change at once. It returns them by address. One
// that is gone leaves at its next change, without a verdict.
func (r rig) withListeners(dataID string, count int) map[string]*clientHealth {
	all := map[string]*clientHealth{}
	key := catalog.Key{Namespace: "dev", Group: defaultGroup, DataID: dataID}
	configstest.Publish(r.t, r.store, key, "old")
	var clients sync.WaitGroup
	r.t.Cleanup(clients.Wait)
	for n := range count {
		client := catalog.Client{Address: fmt.Sprintf("10.0.%d.%d", n/250, n%250+1), GRPC: true, ID: fmt.Sprint(n + 1)}
		health := new(clientHealth)
		all[client.Address] = health
		woken := make(chan struct{}, 1)
		l := r.store.NewListener(client, time.Minute, func() {
			select {
			case woken <- struct{}{}:
			default:
			}
		})
		l.ProbeWith(health)
		clients.Go(func() {
			defer l.Close()
			for !health.isGone.Load() {
				l.Take(nil, 10)
				v := r.store.Peek(key).Choose(&client)
				l.Fetched(key, v)
				_, _ = l.Listen(r.t.Context(), []configs.Known{{Key: key, MD5: v.Sum()}})
				select {
				case <-woken:
				case <-r.t.Context().Done():
					return
				}
			}
		})
	}
	synctest.Wait()
	return all
}

// inRollout runs a test while a rollout of "new" by bob is in its first step. ann may do everything.
func inRollout(t *testing.T, test func(ann, bob rig)) {
	synctest.Test(t, func(t *testing.T) {
		ann := newRigInMemory(t)
		ann.withListeners("orders.yaml", 20)
		bob := ann.as("bob", "rw dev:*:*")
		bob.send(200, startOrders, "new")
		time.Sleep(2 * time.Second)
		test(ann, bob)
	})
}

// wantRollout checks the state and the code of the reason after a time.
func (r rig) wantRollout(after time.Duration, state, code string) opsv1.Rollout {
	r.t.Helper()
	time.Sleep(after)
	got := call[opsv1.Rollout](r, 200, "GET /config/rollout"+orders, "")
	if got.State != state || cmp.Or(got.ReasonCode, new(opsv1.Phrase)).Code != code {
		r.t.Fatalf("the rollout is %s (%s, %+v), want %s (%s)", got.State, got.Reason, got.ReasonCode, state, code)
	}
	return got
}

func (r rig) wantRefusal(status int, code, request, body string) {
	r.t.Helper()
	equal(r.t, request, call[opsv1.Error](r, status, request, body).ErrorCode.Code, code)
}

func (r rig) failCanaries() {
	r.judge.Store(new(func(*catalog.Config) []opsv1.VersionVerdict {
		return []opsv1.VersionVerdict{{ProblemConfig: opsv1.ProblemConfig{Gray: rollouts.Release}, State: opsv1.VerdictHarmful, Fetched: 2, Failed: 2, Others: 18}}
	}))
}

func TestRolloutIsPromoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		r.withListeners("orders.yaml", 20)
		r.send(404, "GET /config/rollout"+orders, "")
		plan := call[opsv1.Rollout](r, 200, startOrders+"&dryRun=true", "new")
		equal(t, "plan", []any{plan.State, plan.Plan, plan.Listeners},
			[]any{"planned", []opsv1.RolloutStep{{Percent: 10, Clients: 2, Applications: 1}, {Percent: 50, Clients: 10, Applications: 1}}, 20})
		r.send(404, "GET /config/rollout"+orders, "")

		const start = startOrders + "&description=larger"
		for range 2 { // the second request changes nothing
			first := call[opsv1.Rollout](r, 200, start+"&ifVersion=1", "new")
			equal(t, "the first step", []any{first.State, first.Percent, first.Release, first.User}, []any{"running", 10, int64(2), "ann"})
		}
		reader := r.as("eve", "r dev:*:*")
		reader.send(403, start, "new")
		r.as("otto", "rw prod:*:*").send(403, "GET /config/rollout"+orders, "")
		second := reader.wantRollout(15*time.Second, "running", "")
		equal(t, "the second step", []any{second.Percent, second.Fetched, second.Others, second.HoldEnds > time.Now().UnixMilli()}, []any{50, 10, 10, true})
		equal(t, "in the status", call[opsv1.ConfigStatus](r, 200, "GET /config/status"+orders+"&rollout=true", "").Rollout, &second)

		equal(t, "the promotion", reader.wantRollout(wholeRollout, "promoted", "").Version, 4)
		c := call[opsv1.Config](r, 200, "GET /config"+orders, "")
		equal(t, "the version", []string{c.Content, c.Description, c.Author.User, c.Author.API, c.Message},
			[]string{"new", "larger", "ann", "rollout", "rollout: 10%, 50%, then all; 10s each"})
		equal(t, "a late repetition", call[opsv1.Rollout](r, 200, start, "new").State, "unchanged")
	})
}

func TestRolloutIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		r.withListeners("orders.yaml", 4)
		r.withListeners("unused", 0)
		const post = "POST /config/rollout" + orders
		for _, query := range []string{
			"steps=0", "steps=50,10", "steps=10,10", "steps=101", "steps=10,", "steps=1,2,3,4,5,6,7,8,9,10,11", "hold=999ms", "hold=61m", "hold=-1m", "hold=5",
			"percent=10", "dry_run=true", "ifRelease=", "minListeners=-1",
		} {
			r.send(400, post+"&"+query, "new")
		}
		for _, dryRun := range []string{"", "&dryRun=true"} {
			r.wantRefusal(404, "gray-not-found", post+dryRun, "")
			r.wantRefusal(404, "rollout-needs-config", "POST /config/rollout?namespace=dev&dataId=absent"+dryRun, "new")
			r.wantRefusal(409, "rollout-no-testers", "POST /config/rollout?namespace=dev&dataId=unused"+dryRun, "new")
			r.wantRefusal(409, "rollout-few-listeners", post+"&minListeners=5"+dryRun, "new")
			r.wantRefusal(409, "config-version-changed", post+"&ifVersion=7"+dryRun, "new")
			r.wantRefusal(409, "rollout-only-attributes", post+"&description=x"+dryRun, "old")
			equal(t, "a syntax error", call[opsv1.Error](r, 422, post+"&type=yaml"+dryRun, "broken").Config.Syntax, true)
		}
		r.send(404, "GET /config/rollout"+orders, "")
		r.send(200, post+"&type=yaml&force=true&hold=1s", "broken")
		r.wantRefusal(409, "rollout-other-content", post, "new")
		r.wantRollout(wholeRollout, "promoted", "")
	})
}

func TestRolloutNeedsItsUser(t *testing.T) {
	for name, withdraw := range map[string]func(rig){
		"permission": func(r rig) { r.accounts.Revoke("bob", "rw dev:*:*") },
		"all logins": func(r rig) { r.accounts.Apply(&auth.RevokeTokens{Name: "bob"}) },
	} {
		t.Run(name, func(t *testing.T) {
			inRollout(t, func(ann, _ rig) {
				withdraw(ann)
				equal(t, "the step", ann.wantRollout(wholeRollout, "unfinished", "rollout-forbidden").Percent, 10)
				ann.wantRefusal(409, "rollout-moved-on", startOrders+"&ifRelease=1", "")
				equal(t, "who continues", call[opsv1.Rollout](ann, 200, startOrders+"&ifRelease=2", "").User, "ann")
				ann.wantRollout(wholeRollout, "promoted", "")
			})
			inRollout(t, func(ann, _ rig) {
				withdraw(ann)
				ann.failCanaries()
				equal(t, "failed", ann.wantRollout(2*time.Second, "aborted", "rollout-harm").Failed, 2)
			})
		})
	}
}

func TestRolloutYieldsToAHotfix(t *testing.T) {
	inRollout(t, func(ann, bob rig) {
		ann.send(200, "PUT /config"+orders, "hotfix")
		bob.wantRollout(wholeRollout, "unfinished", "rollout-base-changed")
		bob.wantRefusal(409, "rollout-overtaken", startOrders, "")
		equal(t, "the content", bob.send(200, "GET /config"+orders+"&raw=true", ""), "hotfix")
	})
}

func TestStepDoesNotPassAHotfix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		r.withListeners("orders.yaml", 4)
		key := catalog.Key{Namespace: "dev", Group: defaultGroup, DataID: "orders.yaml"}
		r.judge.Store(new(func(*catalog.Config) []opsv1.VersionVerdict {
			configstest.Publish(t, r.store, key, "hotfix") // after the status has got the versions
			return nil
		}))
		r.send(409, startOrders, "new")
		equal(t, "the newest content", r.store.Peek(key).Newest().Content, "hotfix")
	})
}

// The last address in the order of a status lies beyond its first page.
func TestRollCallOfManyListeners(t *testing.T) {
	if testing.Short() {
		t.Skip("it has more listeners than a status")
	}
	const last = "10.0.9.99"
	for name, tt := range map[string]struct {
		harm        func(*clientHealth)
		state, code string
	}{
		"all answer":    {func(*clientHealth) {}, "promoted", ""},
		"one is silent": {func(h *clientHealth) { h.isSilent.Store(true) }, "unfinished", "rollout-canaries-absent"},
		"one is gone":   {func(h *clientHealth) { h.isGone.Store(true) }, "unfinished", "rollout-canaries-absent"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRigInMemory(t)
				clients := r.withListeners("orders.yaml", configs.MaxReported+200)
				tt.harm(clients[last])
				const start = "POST /config/rollout" + orders + "&steps=100&hold=1s"
				equal(t, "the plan", call[opsv1.Rollout](r, 200, start+"&dryRun=true", "new").Plan[0].Clients, len(clients))
				r.send(200, start, "new")
				if got := r.wantRollout(80*time.Second, tt.state, tt.code); tt.code != "" && !strings.Contains(got.Reason, "1 client ("+last+")") {
					t.Errorf("the reason is %q, want only %s", got.Reason, last)
				}
			})
		})
	}
}

func TestStatusInPages(t *testing.T) {
	inRollout(t, func(ann, _ rig) {
		seen, answered := map[string]bool{}, 0
		for after := "0"; ; {
			page := call[opsv1.ConfigStatus](ann, 200, "GET /config/status"+orders+"&limit=7&probedWithinMillis=1&after="+after, "").Listeners
			if len(page) == 0 {
				break
			}
			for _, l := range page {
				equal(t, "listed before", seen[l.Client], false)
				seen[l.Client], after = true, l.Client
				answered += strings.Count(l.Probe, opsv1.ProbeAnswered)
			}
		}
		equal(t, "clients and answers", []int{len(seen), answered}, []int{20, 2})
	})
}

// Whoever may only read cannot take a step back, and so does not watch it.
func TestStepOfAPersonInARolloutNeedsAWatcher(t *testing.T) {
	inRollout(t, func(ann, _ rig) {
		ann.send(200, "PUT /config/gray"+orders+"&percent=30", "new")
		ann.wantRollout(wholeRollout, "unfinished", "rollout-unwatched")
		const watch = "GET /config/status" + orders + "&watching=3"
		ann.as("eve", "r dev:*:*").send(200, watch, "")
		ann.wantRollout(0, "unfinished", "rollout-unwatched")
		ann.send(200, watch, "")
		ann.wantRollout(time.Minute, "manual", "")
		ann.wantRollout(time.Minute, "unfinished", "rollout-unwatched")
	})
}

func TestRolloutIsEndedByAPerson(t *testing.T) {
	inRollout(t, func(ann, bob rig) {
		ann.send(200, "DELETE /config/gray"+orders+"&gray=percent&message=not+today", "")
		equal(t, "the reason", bob.wantRollout(0, "aborted", "rollout-stopped-because").Reason, "ann has stopped the rollout: not today")
		// The first run has not noticed its end yet, and must not disturb the next.
		ann.send(200, startOrders, "newer")
		equal(t, "the next user", bob.wantRollout(wholeRollout, "promoted", "").User, "ann")
		equal(t, "the content", bob.send(200, "GET /config"+orders+"&raw=true", ""), "newer")
	})
	inRollout(t, func(ann, bob rig) {
		ann.send(200, "POST /config/promote"+orders, "")
		equal(t, "the version", bob.wantRollout(wholeRollout, "promoted", "").Version, 3)
	})
	inRollout(t, func(ann, bob rig) {
		ann.send(200, "DELETE /config"+orders, "")
		bob.wantRollout(wholeRollout, "aborted", "rollout-stopped-by")
	})
}

func TestRolloutTakesOverOnlyWithoutContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		r.withListeners("orders.yaml", 20)
		r.send(200, "PUT /config/gray"+orders+"&percent=30", "new")
		r.wantRollout(0, "manual", "")
		r.wantRefusal(409, "rollout-of-command", startOrders, "new")
		equal(t, "the step", call[opsv1.Rollout](r, 200, startOrders, "").Percent, 30)
		r.wantRollout(wholeRollout, "promoted", "")
	})
}

// Only a version tells other members, and this one after a restart, that a server has taken a release over.
func TestTakeoverIsAVersion(t *testing.T) {
	key := catalog.Key{Namespace: "dev", Group: defaultGroup, DataID: "orders.yaml"}
	for _, rule := range []catalog.Rule{{Percent: 30}, {Percent: 30, Cutoff: 12345678}, {Percent: 100}, {Percent: 100, Cutoff: catalog.MaxCutoff}} {
		synctest.Test(t, func(t *testing.T) {
			r := newRigInMemory(t)
			r.withListeners(key.DataID, 20)
			manual := catalog.Change{Key: key, Content: "new", Gray: &rule}
			if _, err := r.store.Write(t.Context(), configs.Request{Changes: []catalog.Change{manual}}); err != nil {
				t.Fatal(err)
			}
			canaries := func() int {
				return call[opsv1.ConfigStatus](r, 200, "GET /config/status"+orders, "").Releases[rollouts.Release].Total
			}
			before := canaries()
			r.log.Clustered.Store(true)
			r.log.SyncTime.Store(int64(time.Millisecond)) // both requests see the manual step
			var requests sync.WaitGroup
			for range 2 {
				requests.Go(func() { r.send(200, startOrders, "") })
			}
			requests.Wait()
			step := r.store.Peek(key).Live(rollouts.Release)
			equal(t, fmt.Sprint("the step after ", rule), []any{step.Number, step.Author().API, canaries()}, []any{int64(3), rollouts.API, before})
		})
	}
}

// The second step selects no further client, and the canary of the first fails while it is stored.
func TestStepWithoutNewClientsAwaitsTheVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		r.withListeners("orders.yaml", 4)
		r.judge.Store(new(func(c *catalog.Config) []opsv1.VersionVerdict {
			if step := c.Live(rollouts.Release); step == nil || step.Gray.Percent == 25 {
				return nil
			}
			return []opsv1.VersionVerdict{{ProblemConfig: opsv1.ProblemConfig{Gray: rollouts.Release}, State: opsv1.VerdictSuspect, Fetched: 1, Failed: 1, Others: 3}}
		}))
		r.send(200, startOrders+"&steps=25,30", "new")
		equal(t, "the step", r.wantRollout(wholeRollout, "aborted", "rollout-harm").Percent, 30)
	})
}

func TestRolloutDuringAnElection(t *testing.T) {
	for name, tt := range map[string]struct {
		lasts       time.Duration
		harms       bool
		state, code string
	}{
		"a step waits":              {20 * time.Second, false, "promoted", ""},
		"a step does not wait long": {time.Minute, false, "unfinished", "rollout-failed"},
		"an abort waits":            {time.Minute, true, "aborted", "rollout-harm"},
		"an abort gives up":         {10 * time.Minute, true, "unfinished", "rollout-abort-failed"},
	} {
		t.Run(name, func(t *testing.T) {
			inRollout(t, func(ann, _ rig) {
				ann.log.Cut.Store(true)
				if tt.harms {
					ann.failCanaries()
				}
				time.Sleep(tt.lasts)
				ann.log.Cut.Store(false)
				ann.wantRollout(wholeRollout, tt.state, tt.code)
			})
		})
	}
}

func TestRolloutsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		for n := range 20 {
			r.withListeners(fmt.Sprint(n), 1)
			r.send(200, fmt.Sprint("POST /config/rollout?namespace=dev&hold=10s&dataId=", n), "new")
		}
		r.withListeners("orders.yaml", 1)
		r.wantRefusal(429, "rollouts-too-many", startOrders, "new")
		time.Sleep(wholeRollout)
		r.send(200, startOrders, "new")
	})
}

func TestEqualRolloutsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		r.withListeners("orders.yaml", 300) // more than the first status lists
		r.log.Clustered.Store(true)
		r.log.SyncTime.Store(int64(time.Millisecond)) // all requests see that there is no step yet
		var requests sync.WaitGroup
		for range 5 {
			requests.Go(func() { equal(t, "the step", call[opsv1.Rollout](r, 200, startOrders, "new").Release, 2) })
		}
		requests.Wait()
		equal(t, "canaries", r.wantRollout(5*time.Second, "running", "").Fetched, 30)
		equal(t, "the version", r.wantRollout(wholeRollout, "promoted", "").Version, 4)
	})
}

func TestRunningRolloutKeepsItsPlan(t *testing.T) {
	inRollout(t, func(ann, _ rig) {
		for _, other := range []string{"&steps=20", "&steps=20&dryRun=true"} {
			ann.wantRefusal(409, "rollout-other-plan", startOrders+other, "new")
		}
		ann.wantRefusal(409, "rollout-other-plan", "POST /config/rollout"+orders+"&hold=11s", "new")
		equal(t, "who runs it", call[opsv1.Rollout](ann, 200, "POST /config/rollout"+orders, "new").User, "bob")
		ann.send(200, "POST /config/promote"+orders, "")
		got := ann.wantRollout(0, "promoted", "")
		equal(t, "the result", []any{got.User, got.PromotedBy, got.Base}, []any{"bob", "ann", int64(1)})
	})
}

func TestEditedStepKeepsItsClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		for n := range 10 { // each name ranks the clients in another way
			dataID := fmt.Sprint("c", n)
			key := "?namespace=dev&dataId=" + dataID
			r.withListeners(dataID, 10)
			selected := func() (addresses []string) {
				synctest.Wait()
				for _, l := range call[opsv1.ConfigStatus](r, 200, "GET /config/status"+key, "").Listeners {
					if l.Gray != "" {
						addresses = append(addresses, l.Address)
					}
				}
				return addresses
			}
			r.send(200, "POST /config/rollout"+key+"&steps=30", "new")
			step := selected()
			r.send(200, "PUT /config/gray"+key+"&percent=30", "edited")
			equal(t, "the clients of the edited step", selected(), step)
			r.send(200, "PUT /config/gray"+key+"&percent=31", "edited")
			larger := selected()
			if len(step) != 3 || slices.ContainsFunc(step, func(address string) bool { return !slices.Contains(larger, address) }) {
				t.Errorf("30%% are %v and 31%% are %v, want three that stay", step, larger)
			}
		}
	})
}

func TestFailuresOutlastTheRunner(t *testing.T) {
	failures := []opsv1.ClientFailure{{Address: "10.0.0.1", App: "orders"}, {Address: "10.0.0.2", App: strings.Repeat("<", 1000)}}
	for state, verdict := range map[string]string{"aborted": opsv1.VerdictHarmful, "promoted": opsv1.VerdictFine} {
		inRollout(t, func(ann, _ rig) {
			ann.judge.Store(new(func(*catalog.Config) []opsv1.VersionVerdict {
				return []opsv1.VersionVerdict{{
					ProblemConfig: opsv1.ProblemConfig{Gray: rollouts.Release}, State: verdict, Fetched: 5, Listening: 5, Failed: 2, Failures: failures,
				}}
			}))
			time.Sleep(wholeRollout)
			restarted := rollouts.NewRunner(rollouts.Deps{Store: ann.store, IsCopy: func(*catalog.Config) bool { return false }, Log: slog.New(slog.DiscardHandler)})
			got, err := restarted.Describe(t.Context(), catalog.Key{Namespace: "dev", Group: defaultGroup, DataID: "orders.yaml"})
			if err != nil {
				t.Fatal(err)
			}
			equal(t, "after a restart", []any{got.State, got.Failed, got.Failures}, []any{state, 2, failures[:1]})
		})
	}
}
