//go:build integration

package console_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

const threeDays = 72 * time.Hour

// stage is a fleet whose members can restart.
type stage struct {
	*fleet
	configs []server.Config
}

// TestReview stages a deadly publish and the outage of a member, and reviews both three days and a restart later. It takes
// 3 minutes, because a recovery must hold for 2. If ROLLCALL_SCREENSHOTS names a folder, it saves there what the reviewer sees.
func TestReview(t *testing.T) {
	t.Parallel()
	c := camera{folder: os.Getenv("ROLLCALL_SCREENSHOTS")}
	var fonts []string // pictures need a Chinese font
	if c.folder == "" {
		fonts = fixedFonts(t)
	}
	chromium := browserWith(t, fonts...)
	s := newStage(t)
	s.stageOutages()
	s.restartDaysLater()
	outage := s.checkAnswers()

	// The command shows only the latest problems, and the members of a busy machine add many of their own.
	until := time.UnixMilli(outage.Since).Add(time.Second).Format(time.RFC3339)
	output := s.command("history", "--until", until)
	for _, want := range []string{"Application payment-center", "Down for", "version 2 of payment-center.yaml, made by alice", "Rolled back to version 1 by mia"} {
		if !strings.Contains(output, want) {
			t.Errorf("rollcall history lacks %q:\n%s", want, output)
		}
	}
	if got := s.command("history", "--kind", "problem", "--until", until); strings.Count(got, "providers:") < 2 || strings.Contains(got, "registered") {
		t.Errorf("got %s, want only problems, with their services", got)
	}

	c.tab = newTab(t, chromium, s.url()+"/#/history?namespace=*", "status of 403", "status of 503")
	c.moveClock(threeDays)
	c.login("nacos")
	c.click(".tabs a", "Problems")
	c.see(".past-problems", s.members[2].Addr()+" is down")
	c.fill("main input[name=dataId]", "payment-center.yaml")
	c.until(`document.querySelectorAll('.past-problems tbody tr').length === 1`)
	c.click(".past-problems a", "What happened?")
	for _, want := range []string{"Application payment-center", "Downtime", "payment-center.yaml v2", "mia rolled back to v1"} {
		c.see(".chosen-problem", want)
	}
	c.until(`document.querySelector('.chosen-problem').getBoundingClientRect().bottom < innerHeight`)
	c.see(".history .key.info", "Suspected cause")
	if c.folder != "" {
		if err := os.WriteFile(filepath.Join(c.folder, "review.txt"), []byte(output), 0o600); err != nil {
			t.Fatal(err)
		}
		c.saveBoth("review", "mia")
		c.size(390, 1100, "light")
		c.saveBoth("review-390", "mia")
	}
	c.size(390, 800, "dark")
	c.expectAccessible()
	c.fill("main select[name=kind]", "problem")
	c.until(`!document.querySelector('.history')`)
	c.click(".past-problems .subject button", "Application payment-center")
	c.see(".past-problems", "mia rolled back to v1")
}

func newStage(t *testing.T) *stage {
	s := &stage{fleet: &fleet{t: t, host: servertest.OwnHost(), tokens: map[string]string{}}}
	var configs []*server.Config
	s.startMembers(func(c *server.Config) { configs = append(configs, c) })
	t.Cleanup(s.running.Wait)
	for i, c := range configs {
		s.configs = append(s.configs, *c)
		s.configs[i].Listen = []string{s.members[i].Addr()}
	}
	s.addAccounts()
	for user, resource := range map[string]string{"mia": "*:*", "omar": "DEFAULT_GROUP:naming/" + mallInterfaces("payment-center")[1]} {
		s.operate("POST", "/users", "name="+user, "password="+password)
		s.operate("POST", "/roles", "user="+user, "role="+user)
		s.operate("POST", "/permissions", "role="+user, "action=rw", "resource="+mall+":"+resource)
	}
	s.login("mia")
	return s
}

// stageOutages returns when both problems have ended. The third member is away during a part of the first problem.
func (s *stage) stageOutages() {
	third := s.members[2]
	s.members = s.members[:2] // the clients of the fleet cannot change members
	s.addMall("order-center", "payment-center")
	s.publish(mall, "payment-center.yaml", "pool: broken\n", "message=Tune the pool")
	s.await("a suspect", func(p opsv1.RecordedProblem) bool { return len(p.Suspects) > 0 && p.DownMillis > 15_000 })
	s.send("mia", "POST", "/rollcall/v1/config/rollback", "", "namespace="+mall, "dataId=payment-center.yaml", "version=1")
	s.reconnect("payment-center", "10.40.5.")
	third.Stop(s.t)
	s.await("a lasting outage", func(p opsv1.RecordedProblem) bool {
		return p.Kind == "member-down" && time.Since(time.UnixMilli(p.Since)) > 40*time.Second
	})
	s.members = append(s.members, servertest.New(s.t, func(c *server.Config) { *c = s.configs[2] }))
	s.await("the recovery", func(p opsv1.RecordedProblem) bool { return p.Application == "payment-center" && p.Ended != 0 })
	isOpen := func(p opsv1.RecordedProblem) bool {
		return p.Application == "payment-center" && p.State == opsv1.RecordedOpen
	}
	for i := range s.members {
		s.poll("the end at each member", func() bool {
			return !slices.ContainsFunc(s.at(i).problemHistory("nacos", "local=true").Problems, isOpen)
		})
	}
}

// at returns a fleet that sends its requests to member i.
func (s *stage) at(i int) *fleet {
	return &fleet{t: s.t, members: s.members[i:], tokens: s.tokens}
}

// restartDaysLater restarts all members. The second one loses its records of problems.
func (s *stage) restartDaysLater() {
	var stopping sync.WaitGroup
	for _, m := range s.members {
		stopping.Go(func() { m.Stop(s.t) })
	}
	stopping.Wait()
	for _, m := range s.members { // retention goes by the age of files
		age := func(path string, _ fs.DirEntry, _ error) error {
			return os.Chtimes(path, time.Time{}, time.Now().Add(-threeDays))
		}
		if err := filepath.WalkDir(m.DataDir(), age); err != nil {
			s.t.Fatal(err)
		}
	}
	if err := os.RemoveAll(filepath.Join(s.members[1].DataDir(), "problem-history")); err != nil {
		s.t.Fatal(err)
	}
	next := 0
	s.members = servertest.NewCluster(s.t, 3, func(c *server.Config) {
		*c = s.configs[next]
		c.Health.ClockOffset = threeDays //nolint:staticcheck,nolintlint // a browser cannot run in virtual time; a cached run misses the deprecation
		next++
	})
	for _, user := range []string{"nacos", "alice", "omar", "fiona"} {
		s.login(user)
	}
	s.reconnect("payment-center", "10.40.5.")
	s.reconnect("order-center", "10.40.3.")
}

// reconnect connects the processes of an application again.
func (s *stage) reconnect(name, network string) {
	for i := range s.stops[name] {
		s.connect(application{
			namespace: mall, name: name, version: "3.4.1", ip: fmt.Sprint(network, 11+i), interfaces: mallInterfaces(name), configs: []string{name + ".yaml"},
		})
	}
}

// checkAnswers asks each member, as an administrator and as users with few rights. It returns the outage of the application.
func (s *stage) checkAnswers() opsv1.RecordedProblem {
	var first []opsv1.RecordedProblem
	for i := range s.members {
		at := s.at(i)
		got := at.recordedProblems("nacos", "dataId=payment-center.yaml")
		if i == 0 {
			first = got
		}
		if len(got) != 1 || got[0].Reason != "recovered" || got[0].Severity != "critical" || len(got[0].Services) < 2 || !reflect.DeepEqual(got, first) {
			s.t.Fatalf("member %d: got %+v, want one recovered outage, like %+v", i, got, first)
		}
		got = at.recordedProblems("omar", fmt.Sprint("until=", first[0].Ended))
		if text, _ := json.Marshal(got); len(got) != 1 || len(got[0].Services) != 1 || strings.Contains(string(text), ".yaml") {
			s.t.Errorf("member %d: a user with one service got %s", i, text)
		}
		got = append(at.recordedProblems("fiona"), at.recordedProblems("omar", "dataId=payment-center.yaml")...)
		if len(got) != 0 {
			s.t.Errorf("member %d: users without the rights got %+v", i, got)
		}
	}
	return first[0]
}

func (f *fleet) recordedProblems(user string, pairs ...string) []opsv1.RecordedProblem {
	var answer opsv1.ProblemHistory
	f.poll("the answers of all members", func() bool {
		answer = f.problemHistory(user, pairs...)
		return len(answer.Unanswered) == 0
	})
	return answer.Problems
}

func (f *fleet) problemHistory(user string, pairs ...string) (answer opsv1.ProblemHistory) {
	if err := json.Unmarshal([]byte(f.send(user, "GET", "/rollcall/v1/history/problems", "", pairs...)), &answer); err != nil {
		f.t.Fatal(err)
	}
	return answer
}

// await waits until the first member has recorded a problem. The merged history would not do: members notice an event up to a
// round apart, so the only witness could be the second member, which later loses its records.
func (s *stage) await(what string, matches func(opsv1.RecordedProblem) bool) {
	s.poll(what, func() bool { return slices.ContainsFunc(s.problemHistory("nacos", "local=true").Problems, matches) })
}

// poll waits for a condition that may take minutes.
func (f *fleet) poll(what string, isMet func() bool) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for deadline := time.Now().Add(patience); !isMet(); <-tick.C {
		if time.Now().After(deadline) {
			f.t.Fatalf("gave up waiting for %s: %+v", what, f.problemHistory("nacos"))
		}
	}
}

// command returns the output of a command that the administrator runs.
func (s *stage) command(args ...string) string {
	var out, notes strings.Builder
	environ := []string{"ROLLCALL_SERVER=" + s.url(), "ROLLCALL_TOKEN=" + s.tokens["nacos"]}
	if code := cli.Run(s.t.Context(), cli.Process{Args: args, Environ: environ, Stdout: &out, Stderr: &notes}); code != 0 {
		s.t.Errorf("%v: exit code %d: %s", args, code, &notes)
	}
	return out.String() + notes.String()
}

// moveClock loads the page anew with a clock that is ahead.
func (p *tab) moveClock(ahead time.Duration) {
	source := fmt.Sprintf(`window.Date = class extends Date {
		constructor(...args) { super(...args.length ? args : [Date.now()]) }
		static now() { return super.now() + %d }
	}`, ahead.Milliseconds())
	if _, err := chromedp.Call(p.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: source}); err != nil {
		p.t.Fatal(err)
	}
	p.do(chromedp.Reload())
}
