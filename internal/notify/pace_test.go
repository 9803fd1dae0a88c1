package notify

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// become replaces the entries of the application shop with two of another kind, as the judge does.
func (r *rig) become(kind string, severity problem.Severity) {
	r.end(problem.End{Reason: problem.Replaced}, func(p *problem.Problem) bool { return p.Kind != kind })
	if len(r.problems().Open) == 0 {
		r.openEntries("A", "B")
	}
	r.change(func(p *problem.Problem) {
		p.Kind = kind
		p.Severity = severity
		p.Bad = time.Minute
		p.Recovering = false
		p.AppSummary = problem.Untranslated("Application shop is " + strings.TrimPrefix(kind, "service-") + ".")
	})
}

func (r *rig) degrade()  { r.become(opsv1.KindServiceDegraded, problem.Warning) }
func (r *rig) crash()    { r.become(opsv1.KindServiceDown, problem.Critical) }
func (r *rig) comeBack() { r.change(func(p *problem.Problem) { p.Recovering = true }) }

func (r *rig) wantSilence(d time.Duration) {
	r.t.Helper()
	if got := r.texts(d); len(got) > 0 {
		r.t.Fatalf("got %q, want no message for %v", got, d)
	}
}

func TestChatHearsWhenDegradedBecomesDownAndBack(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("slack"))
		r.degrade()
		r.wantText(time.Minute, "Warning: Application shop is degraded.")
		r.become(opsv1.KindServiceDown, problem.Warning)
		r.wantSilence(3 * time.Minute)
		r.wantText(70*time.Second, "Warning: Application shop is down.")
		r.crash()
		r.wantText(20*time.Second, "Critical: Application shop is down.") // a rise does not wait

		r.degrade()
		r.wantSilence(4 * time.Minute)
		r.wantText(time.Minute, "Warning: Application shop is degraded. It is no longer down.")
		r.crash()
		r.wantText(11*time.Second, "Critical: Application shop is down.") // nor does a second one
		r.degrade()
		r.wantSilence(time.Minute)
		r.crash()
		r.wantSilence(time.Hour) // the last message is true again
	})
}

func TestFlappingSeveritySendsTwoMessagesInFiveMinutes(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("slack"))
		r.crash()
		r.wantText(time.Minute, "Critical")
		var texts []string
		for range 30 { // half an hour
			r.degrade()
			texts = append(texts, r.texts(30*time.Second)...)
			r.crash()
			texts = append(texts, r.texts(30*time.Second)...)
			if last := texts[len(texts)-1]; !strings.Contains(last, "Critical: Application shop is down.") {
				t.Fatalf("the application is down, and the last message is %q", last)
			}
		}
		if len(texts) != 12 {
			t.Errorf("got %q, want 12 messages", texts)
		}
	})
}

func TestNewLeaderKnowsWhatTheChatHasHeardLast(t *testing.T) {
	simulate(t, func(r *rig) {
		_, kill := r.start(target("slack"))
		r.crash()
		r.wantText(time.Minute, "is down.")
		r.degrade()
		r.wantText(11*time.Second, "no longer down")
		r.become(opsv1.KindServiceDown, problem.Warning)
		r.wantSilence(time.Minute)
		kill()
		_, kill = r.start(target("slack"))
		r.wantText(time.Minute, "is down.")
		kill()
		r.start(target("slack"))
		r.wantSilence(time.Hour)
	})
}

func TestBriefImprovementIsNotSent(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("slack"))
		r.crash()
		r.wantText(time.Minute, "is down.")
		for range 10 {
			r.degrade()
			r.wantSilence(8 * time.Second)
			r.crash()
			r.wantSilence(8 * time.Second)
		}
	})
}

func TestLossAfterAMinuteOfHealthIsSent(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("slack"))
		r.crash()
		r.wantText(time.Minute, "is down.")
		r.comeBack()
		r.wantSilence(50 * time.Second)
		r.crash()
		r.wantSilence(time.Minute)

		var texts []string
		for range 15 { // half an hour
			r.comeBack()
			r.wantSilence(90 * time.Second)
			r.crash()
			texts = append(texts, r.texts(30*time.Second)...)
		}
		if len(texts) != 15 || !strings.Contains(texts[0], "Critical: Application shop is down. The problem has returned after a recovery.") {
			t.Errorf("got %q, want each new loss without a wait for the digest", texts)
		}
	})
}

func TestRecoveryThatStallsIsNoNewLoss(t *testing.T) {
	simulate(t, func(r *rig) {
		stall := func(processes int) {
			r.comeBack()
			r.change(func(p *problem.Problem) { p.Processes = processes })
			r.wantSilence(61 * time.Second)
			r.degrade()
			r.change(func(p *problem.Problem) { p.Processes = processes })
		}
		r.start(target("slack"))
		r.crash()
		r.wantText(time.Minute, "is down.")
		stall(1)
		r.wantText(11*time.Minute, "is degraded. It is no longer down.")
		stall(2)
		r.wantSilence(time.Hour)
		stall(4)
		r.change(func(p *problem.Problem) { p.Processes = 2 })
		r.wantText(time.Minute, "is degraded. The problem has returned after a recovery.")
	})
}

func TestSilenceHoldsBackFollowUps(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("slack"))
		r.become(opsv1.KindServiceDown, problem.Warning)
		r.wantText(time.Minute, "Warning")
		r.change(func(p *problem.Problem) { p.Silence = &problem.Silence{} })
		r.crash()
		r.wantSilence(time.Hour)
		r.change(func(p *problem.Problem) { p.Silence = nil })
		r.wantText(11*time.Second, "Critical")
	})
}

func TestRecoveryGivesTheTimeOfTheOutage(t *testing.T) {
	for language, want := range map[string]string{
		"en": "Recovered: shop (namespace prod, group g) is healthy again, with 2 processes. It was down for 15s.",
		"zh": "已恢复正常，现有 2 个进程。不可用时间共 15 秒。",
	} {
		simulate(t, func(r *rig) {
			chat := target("slack")
			chat.Language = language
			r.start(chat)
			r.crash()
			r.wantText(15 * time.Second)
			r.comeBack()
			r.change(func(p *problem.Problem) {
				p.DownTime = 15200 * time.Millisecond
				p.Processes = 2
			})
			r.wantSilence(2 * time.Minute)
			r.end(problem.End{Reason: problem.Recovered}, anyProblem)
			if text := r.wantText(time.Minute, want); strings.Contains(text, "is down") {
				t.Errorf("the good news reads like bad news: %s", text)
			}
		})
	}
}

func TestProblemsOfANamespaceShareTheSecondMessage(t *testing.T) {
	simulate(t, func(r *rig) {
		open := func(namespace, name string) {
			r.openProblem(namespace, name)
			r.change(func(p *problem.Problem) {
				p.Bad = time.Minute
				p.Cluster = "zone-a"
			})
		}
		r.start(target("slack"))
		open("prod", "first")
		r.wantText(time.Second, "first")
		open("prod", "second")
		r.wantSilence(3 * time.Second)
		open("dev", "other")
		r.wantText(time.Second, "1 problem\n", "other")
		r.publish("a.yaml", "a: 1")
		r.wantText(3*time.Second, "1 configuration change")
		open("prod", "third")
		r.wantSilence(7 * time.Second)
		r.wantText(2*time.Second, "2 problems\n\n2 of 2 applications lost instances in the cluster zone-a.", "Service third is down.")
	})
}

// Twenty services restart 10 s apart, and each is a warning for 20 s.
func TestReleaseSharesFewMessages(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("slack"))
		var texts []string
		for i := range 22 {
			if i < 20 {
				r.openProblem("prod", fmt.Sprint("app-", i))
			}
			r.change(func(p *problem.Problem) { p.Severity, p.Bad = problem.Warning, time.Minute })
			r.end(problem.End{Reason: problem.Recovered}, func(p *problem.Problem) bool { return p.Service.Name == fmt.Sprint("app-", i-2) })
			texts = append(texts, r.texts(10*time.Second)...)
		}
		if len(texts) != 1 {
			t.Fatalf("got %q, want only the first warning", texts)
		}
		r.openProblem("prod", "pay")
		r.wantText(11*time.Second, "1 problem\n", "Critical")
		r.wantText(time.Hour, "20 problems ended")
	})
}

func TestFailureIsSentAfterAMessageThatAllRunsAgain(t *testing.T) {
	simulate(t, func(r *rig) {
		r.crash()
		r.comeBack()
		r.change(func(p *problem.Problem) { p.Advice = problem.Untranslated("Start it.") })
		r.start(target("slack"))
		if text := r.wantText(20 * time.Second); strings.Contains(text, "Start it.") {
			t.Errorf("got advice for an application that runs: %s", text)
		}
		r.crash()
		r.wantText(11*time.Second, "Critical: Application shop is down.", "Start it.")
	})
}

func TestCrashLoopIsSentWithItsAdviceWhileItRuns(t *testing.T) {
	simulate(t, func(r *rig) {
		r.crash()
		r.comeBack()
		r.change(func(p *problem.Problem) {
			p.Failures = 2
			p.Advice = problem.Untranslated("Roll back.")
			p.Command = "rollcall config rollback shop.yaml 1"
		})
		r.start(target("slack"))
		r.wantText(20*time.Second, "Critical:", "Roll back.", "rollcall config rollback shop.yaml 1")
	})
}

func TestWaitingRecoveryCoversTheNextOutageToo(t *testing.T) {
	simulate(t, func(r *rig) {
		r.start(target("slack"))
		for range 2 {
			r.become(opsv1.KindServiceDown, problem.Warning)
			r.change(func(p *problem.Problem) { p.Since, p.DownTime = time.Now(), time.Minute })
			r.texts(time.Minute)
			r.end(problem.End{Reason: problem.Recovered}, anyProblem)
			r.wantSilence(time.Minute)
		}
		r.wantText(time.Hour, "It was down for 2m0s.")
	})
}

func TestRateLimitsOfChatsAreWaitedOut(t *testing.T) {
	for format, answer := range map[string]string{"feishu": `{"code":9499}`, "dingtalk": `{"errcode":660026}`} {
		simulate(t, func(r *rig) {
			r.answer(format, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(answer)) })
			n, _ := r.start(target(format))
			r.publish("a.yaml", "a: 1")
			r.wantSilence(200 * time.Second)
			r.answer(format, nil)
			r.wantText(time.Minute, "a.yaml", "https://console.example")
			if stats := n.Stats()[0]; stats.Failed > 10 || stats.Dropped > 0 {
				t.Errorf("%s: got %+v, want at most 10 failures and nothing dropped", format, stats)
			}
		})
	}
}
