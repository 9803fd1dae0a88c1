package notify

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestProblemOpensAndEnds(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("webhook"))
		r.openProblem("prod", "blip")
		r.want(9 * time.Second)
		r.endProblems()
		r.want(time.Minute)

		r.openProblem("prod", "orders")
		opened := r.want(11*time.Second, typeOpened)[0]
		if want := "https://console.example/#/service/prod/g/orders"; opened.Data.Link != want {
			t.Errorf("got the link %q, want %q", opened.Data.Link, want)
		}
		r.want(time.Hour)
		r.endProblems()
		if ended := r.want(7*time.Second, typeEnded)[0]; ended.Data.Problem != opened.Data.Problem || ended.id == opened.id {
			t.Errorf("got %+v after %+v, want the same problem in another message", ended, opened)
		}
		r.want(time.Hour)
	})
}

func TestWarningBecomesCritical(t *testing.T) {
	simulate(t, func(r *rig) {
		setSeverity := func(severity problem.Severity) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.open[0].Severity = severity
		}
		_, kill := r.start(target("webhook"))
		r.openProblem("prod", "orders")
		setSeverity(problem.Warning)
		warning := r.want(11*time.Second, typeOpened)[0]

		setSeverity(problem.Critical)
		r.want(5 * time.Second)
		setSeverity(problem.Warning)
		r.want(time.Minute)

		setSeverity(problem.Critical)
		critical := r.want(12*time.Second, typeOpened)[0]
		if critical.Data.Severity != problem.Critical || critical.Data.Problem != warning.Data.Problem || critical.id == warning.id {
			t.Errorf("got %+v after %+v, want the same problem as critical in another message", critical, warning)
		}
		r.want(time.Minute)
		kill()
		r.start(target("webhook"))
		r.want(time.Minute)
		r.endProblems()
		r.want(7*time.Second, typeEnded)
	})
}

func TestChangeWithoutAuthor(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("webhook"))
		change := catalog.Change{Key: catalog.Key{Group: "g", DataID: "db.yaml"}, Content: "a: 1"}
		if _, err := r.configs.WriteOne(t.Context(), change, catalog.Author{}); err != nil {
			t.Fatal(err)
		}
		if got := r.want(time.Second, typeChanged)[0].Data.Summary; !strings.HasPrefix(got, "Rollcall published") {
			t.Errorf("got %q, want Rollcall as the author", got)
		}
	})
}

func TestChanges(t *testing.T) {
	simulate(t, func(r *rig) {
		r.publish("before.yaml", "a: 1")
		r.start(target("webhook"))
		change := catalog.Change{Key: catalog.Key{Group: "g", DataID: "db.yaml"}, Content: "password: hunter2"}
		if _, err := r.configs.WriteOne(t.Context(), change, catalog.Author{User: "alice"}); err != nil {
			t.Fatal(err)
		}
		configstest.Publish(r.t, r.configs, catalog.Key{Group: "mapping", DataID: "com.example.Greeter"}, "shop")
		got := r.after(time.Second)
		if len(got) != 1 || !bytes.Contains(got[0].body, []byte("alice published version 1 of db.yaml")) || bytes.Contains(got[0].body, []byte("hunter2")) {
			t.Fatalf("got %s, want one message with the author and without the content", got)
		}
	})
}

func TestAChangeOfAnMCPServerIsOneEvent(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("webhook"))
		for i, tt := range []struct {
			note catalog.MCPNote
			want string
		}{
			{catalog.MCPNote{Version: "1"}, "al published version 1 of the MCP server prod/a of b."},
			{catalog.MCPNote{Action: catalog.MCPMadeLatest, Version: "1"}, "al published version 1 of the MCP server prod/a of b as the latest."},
			{
				catalog.MCPNote{Action: catalog.MCPSwitchedOff, Version: "1", Tool: `"bye" in`},
				`al switched off the tool "bye" in of the MCP server prod/a of b, from version 1 on.`,
			},
			{catalog.MCPNote{Action: catalog.MCPDeleted}, "al deleted the MCP server prod/a of b."},
		} {
			tt.note.Server = "a of b"
			write := configs.Request{Author: catalog.Author{User: "al"}, Message: tt.note.String(), MessageCode: tt.note.Note().Code}
			for _, group := range []string{catalog.MCPServerGroup, catalog.MCPToolsGroup, catalog.MCPIndexGroup} {
				write.Changes = append(write.Changes, catalog.Change{Key: catalog.Key{Namespace: "prod", Group: group, DataID: "id"}, Content: fmt.Sprint(i)})
			}
			if _, err := r.configs.Write(t.Context(), write); err != nil {
				t.Fatal(err)
			}
			if got := r.want(time.Minute, typeChanged)[0].Data.Summary; got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		}
		for _, group := range []string{catalog.MCPServerGroup, catalog.MCPToolsGroup} { // edits by hand
			configstest.Publish(t, r.configs, catalog.Key{Group: group, DataID: "id"}, "{}")
		}
		r.want(time.Minute, typeChanged, typeChanged)
	})
}

func TestFilters(t *testing.T) {
	simulate(t, func(r *rig) {
		hook := target("webhook")
		hook.Namespaces = []string{"prod*"}
		hook.Kinds = []string{"service-*"}
		r.start(hook)
		r.openProblem("dev", "a")
		r.openProblem("prod-eu", "b")
		configstest.Publish(r.t, r.configs, catalog.Key{Namespace: "prod", Group: "g", DataID: "x"}, "x")
		if e := r.want(time.Minute, typeOpened)[0]; e.Data.Subject != "prod-eu/b" {
			t.Errorf("got %s, want prod-eu/b", e.Data.Subject)
		}
	})
}

func TestLeaderIsKilled(t *testing.T) {
	t.Run("before it sends", func(t *testing.T) {
		simulate(t, func(r *rig) {
			_, kill := r.start(target("webhook"))
			r.openProblem("prod", "orders")
			r.want(5 * time.Second)
			kill()
			r.publish("a.yaml", "a: 1")
			r.start(target("webhook"))
			r.want(10*time.Second, typeChanged, typeOpened)
		})
	})
	t.Run("before it has the answer", func(t *testing.T) {
		simulate(t, func(r *rig) {
			r.answer("webhook", func(_ http.ResponseWriter, req *http.Request) { <-req.Context().Done() })
			_, kill := r.start(target("webhook"))
			r.openProblem("prod", "orders")
			r.want(12 * time.Second)
			kill()
			first := r.want(0, typeOpened)[0]
			r.answer("webhook", nil)
			r.endProblems()
			r.openProblem("prod", "orders") // the new leader has another start time for it
			r.start(target("webhook"))
			if again := r.want(time.Minute, typeOpened)[0]; again.id != first.id {
				t.Errorf("the repeated message has the ID %s, want %s", again.id, first.id)
			}
		})
	})
	t.Run("after it has sent", func(t *testing.T) {
		simulate(t, func(r *rig) {
			_, kill := r.start(target("webhook"))
			r.openProblem("prod", "orders")
			r.publish("a.yaml", "a: 1")
			r.want(12*time.Second, typeChanged, typeOpened)
			kill()
			r.endProblems()
			r.unsettled.Store(true)
			r.start(target("webhook"))
			r.want(45 * time.Second) // a server that has just started cannot know that the problem is over
			r.unsettled.Store(false)
			r.want(time.Minute, typeEnded)
		})
	})
}

func TestFailingTarget(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"down": status(http.StatusBadGateway),
		"redirect": func(w http.ResponseWriter, req *http.Request) {
			http.Redirect(w, req, "https://good/", http.StatusTemporaryRedirect)
		},
		"slow": func(w http.ResponseWriter, req *http.Request) {
			<-req.Context().Done()
			w.WriteHeader(http.StatusGatewayTimeout)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				r.answer("webhook", fail)
				n, _ := r.start(target("webhook"), Target{Name: "good", Format: "webhook", URL: "https://good/"})
				r.openProblem("prod", "orders")
				r.publish("a.yaml", "a: 1")
				r.want(11*time.Second, typeChanged, typeOpened)
				r.want(time.Minute)
				r.endProblems()
				r.want(time.Hour, typeEnded)
				if failing := n.Problems(); len(failing) != 1 || failing[0].Subject != "webhook" || n.Stats()[0].Failed > 80 {
					t.Fatalf("got the problems %+v after %+v, want one for the failing target, and pauses", failing, n.Stats())
				}
				r.answer("webhook", nil)
				if ended := r.want(2*time.Minute, typeEnded, typeChanged)[0]; !ended.Data.Missed || len(n.Problems()) > 0 {
					t.Errorf("got %+v and %+v, want a missed problem and a working target", ended.Data, n.Problems())
				}
			})
		})
	}
}

func TestRetryAfter(t *testing.T) {
	simulate(t, func(r *rig) {
		r.answer("webhook", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "120")
			w.WriteHeader(http.StatusTooManyRequests)
		})
		r.start(target("webhook"))
		r.publish("a.yaml", "a: 1")
		r.want(time.Second)
		r.answer("webhook", nil)
		r.want(115 * time.Second)
		r.want(10*time.Second, typeChanged)
	})
}

func TestRejectedMessageIsCounted(t *testing.T) {
	simulate(t, func(r *rig) {
		r.answer("webhook", func(w http.ResponseWriter, req *http.Request) {
			if body, _ := io.ReadAll(req.Body); bytes.Contains(body, []byte("bad.yaml")) {
				w.WriteHeader(http.StatusBadRequest)
			}
		})
		r.start(target("webhook"))
		r.publish("bad.yaml", "a: 1")
		r.publish("good.yaml", "a: 1")
		if e := r.want(2*time.Minute, typeChanged)[0]; e.Data.Dropped != 1 {
			t.Errorf("the next message counts %d dropped ones, want 1", e.Data.Dropped)
		}
	})
}

func TestPrunedVersionsAreCounted(t *testing.T) {
	simulate(t, func(r *rig) {
		_, kill := r.start(target("webhook"))
		kill()
		const published = 600
		for i := range published {
			r.publish("a.yaml", strconv.Itoa(i))
		}
		kept := len(r.configs.Peek(catalog.Key{Group: "DEFAULT_GROUP", DataID: "a.yaml"}).Versions)
		r.start(target("webhook"))
		if first := r.want(time.Minute, slices.Repeat([]string{typeChanged}, kept)...)[0]; kept == published || first.Data.Dropped != published-kept {
			t.Errorf("%d versions are kept, and %d counted as dropped, want the rest of %d", kept, first.Data.Dropped, published)
		}
	})
}

func TestChatsGetDigestsWithinTheirRate(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	for format, perMinute := range map[string]int{"dingtalk": 20, "wecom": 20, "feishu": 100, "slack": 60} {
		simulate(t, func(r *rig) {
			r.start(target(format))
			for i := range 500 {
				r.openProblem("prod", strings.Repeat("很长的名字", 20)+strconv.Itoa(i))
				time.Sleep(4 * time.Millisecond)
			}
			got := r.after(12 * time.Second)
			if len(got) != 1 || !bytes.Contains(got[0].body, []byte("500 problems")) || len(textOf(r.t, got[0].body)) > 4096 {
				t.Fatalf("%s got %s, want one message about 500 problems", format, got)
			}
			for i := range 300 {
				r.publish(strconv.Itoa(i), "x")
				time.Sleep(200 * time.Millisecond)
			}
			if got := r.after(0); len(got) > perMinute || len(got) == 0 {
				t.Errorf("%s got %d messages in a minute, and takes %d", format, len(got), perMinute)
			}
		})
	}
}

func TestErrorInA200IsSentAgain(t *testing.T) {
	simulate(t, func(r *rig) {
		var requests atomic.Int64
		r.answer("dingtalk", func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) == 1 {
				_, _ = io.WriteString(w, `{"errcode":130101,"errmsg":"send too fast"}`)
			}
		})
		r.start(target("dingtalk"))
		r.publish("a.yaml", "a: 1")
		if got := r.after(time.Minute); len(got) != 1 || requests.Load() != 2 {
			t.Errorf("%d of %d requests were accepted, want 1 of 2", len(got), requests.Load())
		}
	})
}

func TestMemberWithoutLeaderSendsItself(t *testing.T) {
	simulate(t, func(r *rig) {
		r.noLeader.Store(true)
		r.start(target("webhook"))
		r.openProblem("prod", "orders")
		r.want(29 * time.Second)
		if e := r.want(time.Hour, typeOpened)[0]; e.Data.Kind != "member-no-leader" {
			t.Errorf("got %+v, want the missing leader", e.Data)
		}
		r.noLeader.Store(false)
		r.want(time.Minute, typeOpened, typeEnded)
	})
}

func TestRestoreResetsThePosition(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("webhook"))
		r.openProblem("prod", "orders")
		r.want(time.Minute, typeOpened)
		var section bytes.Buffer
		if err := r.state.AdaptBackup(nil)(&section); err != nil {
			t.Fatal(err)
		}
		install, err := r.state.Restore(&section)
		if err != nil {
			t.Fatal(err)
		}
		r.publish("restored.yaml", "a: 1") // it stands for the versions of the backup
		install()
		r.want(time.Minute)
		r.publish("new.yaml", "a: 1")
		r.endProblems()
		r.want(time.Minute, typeChanged, typeEnded)
	})
}

func FuzzState(f *testing.F) {
	f.Add((&update{Target: "a", Position: 3, Set: map[string]record{"x": {Kind: "k"}}}).encode())
	f.Add([]byte(`{"a":null,"b":{"position":1}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s := NewState()
		if install, err := s.Restore(bytes.NewReader(data)); err == nil {
			install()
		}
		s.Apply(data, 0, 0)
		var snapshot bytes.Buffer
		if write := s.Snapshot(); write == nil || write(&snapshot) != nil {
			return
		}
		if _, err := NewState().Restore(&snapshot); err != nil {
			t.Errorf("the state cannot read its own snapshot: %v", err)
		}
	})
}
