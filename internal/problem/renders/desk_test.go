package renders

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// rig is a standalone server with a desk, in simulated time.
type rig struct {
	*Desk
	t           *testing.T
	state       State
	commands    atomic.Int64
	resolutions []problem.Resolution
	sender      Sender
}

func (r *rig) Propose(_ context.Context, data []byte) (any, error) {
	r.commands.Add(1)
	return nil, r.state.Apply(data, 0, 0).Err
}
func (*rig) Sync(context.Context) error { return nil }
func (*rig) IsLeader() bool             { return true }

func withRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, sender: Sender{User: "proxy", Rights: auth.Unrestricted("").Rights(), From: netip.MustParseAddr("10.9.9.9")}}
		r.Desk = New(Config{
			State: &r.state, Log: r, Resolutions: func() []problem.Resolution { return r.resolutions }, Logger: slog.New(slog.DiscardHandler),
			Version: func(c problem.Config, _ string) problem.Config { return c }, Now: func() int64 { return time.Now().UnixMilli() },
		})
		go func() { _ = r.Run(t.Context()) }()
		test(r)
	})
}

const fileID = "update-refused:10.0.0.7/web:/etc/a.conf"

func orders() problem.Service { return problem.Service{Namespace: "prod", Group: "G", Name: "orders"} }

func reportOf(run, exit string, staleFor time.Duration) *opsv1.RenderReport {
	service := opsv1.Service{Namespace: "prod", Group: "G", Service: "orders"}
	report := &opsv1.RenderReport{File: "/etc/a.conf", Host: "web", Address: "10.0.0.7", Run: run, Exit: exit, Services: []opsv1.Service{service}}
	if staleFor > 0 {
		report.Stale = &opsv1.RenderFault{Cause: opsv1.RenderRefused, For: staleFor.Milliseconds(), Service: &service}
	}
	return report
}

func (r *rig) send(report *opsv1.RenderReport) {
	r.t.Helper()
	if err := r.Report(r.t.Context(), r.sender, report); err != nil {
		r.t.Fatal(err)
	}
}

// want checks the cause of the file's problem, which is empty for none, and how the last has ended.
func (r *rig) want(cause string, end problem.EndReason) {
	r.t.Helper()
	list := r.Problems()
	if len(list) != min(len(cause), 1) || cause != "" && (list[0].ID() != fileID || !strings.Contains(list[0].Cause.EN, cause)) {
		r.t.Errorf("got %+v, want the cause %q", list, cause)
	}
	if got := r.Ends()[fileID].Reason; got != end {
		r.t.Errorf("got the end %q, want %q", got, end)
	}
}

func TestVanishedCommand(t *testing.T) {
	withRig(t, func(r *rig) {
		for range 100 {
			r.send(reportOf("1", "", 0))
			time.Sleep(10 * time.Second)
		}
		r.want("", "")
		if n := r.commands.Load(); n != 1 {
			t.Errorf("reports without a change have taken %d commands, want 1", n)
		}
		time.Sleep(45 * time.Second)
		r.want("has stopped reporting", "")
		if files := r.FilesOf(orders()); len(files) != 1 || !files[0].IsAbandoned || len(r.FilesOf(problem.Service{Name: "stock"})) > 0 {
			t.Errorf("got the files %+v", files)
		}
		r.send(reportOf("2", "", 0))
		r.want("", "")

		time.Sleep(time.Hour)
		r.want("has stopped reporting", "")
		time.Sleep(time.Minute)
		r.want("", problem.Forgotten)
		if files := r.FilesOf(orders()); len(files) > 0 {
			t.Errorf("drains still name %+v", files)
		}
		time.Sleep(time.Hour)
		if r.state.get(strings.TrimPrefix(fileID, "update-refused:")) != nil {
			t.Error("the record stays")
		}
	})
}

func TestFailingCommandNeverRecoversByEnding(t *testing.T) {
	withRig(t, func(r *rig) {
		r.send(reportOf("1", "", 29*time.Second))
		r.want("", "")
		r.send(reportOf("1", "", 30*time.Second))
		r.want("refused the list of orders", "")
		time.Sleep(time.Minute)
		r.want("has stopped reporting", "")
		r.send(reportOf("2", "", time.Millisecond))
		r.want("refused the list of orders", "")
		r.send(reportOf("2", opsv1.RenderStopped, time.Second))
		r.send(reportOf("2", "", time.Second)) // it has been overtaken
		r.want("", problem.Forgotten)
		r.send(reportOf("3", "", time.Millisecond))
		r.want("refused the list of orders", "")
		r.send(reportOf("3", "", 0))
		r.want("", "")
	})
}

func TestExitWithAnError(t *testing.T) {
	withRig(t, func(r *rig) {
		failed := func(run string) *opsv1.RenderReport {
			report := reportOf(run, opsv1.RenderFailed, 0)
			report.Services = nil // its template has a mistake
			return report
		}
		r.send(failed("0"))
		r.want("", "")
		r.send(reportOf("1", "", 0))
		r.send(reportOf("1", opsv1.RenderStopped, 0))
		r.want("", "")
		r.send(failed("2"))
		r.want("exited with an error", "")
		resolution := problem.Resolution{By: "ann"}
		resolution.SetServerProblem(&r.Problems()[0])
		r.resolutions = append(r.resolutions, resolution)
		r.send(failed("3"))
		r.want("", problem.Resolved)
		r.send(reportOf("4", "", 0))
		r.send(failed("4"))
		r.want("exited with an error", "")
	})
}

func TestEachFileAndItsHeldListHaveTheirOwnProblems(t *testing.T) {
	withRig(t, func(r *rig) {
		inner, outer := reportOf("1", "", time.Minute), reportOf("2", "", time.Minute)
		outer.File = "/outer/a.conf"
		outer.Held = &opsv1.RenderFault{Cause: opsv1.RenderEmpty, For: 60_000, Service: &outer.Services[0]}
		r.send(inner)
		r.send(outer)
		if list := r.Problems(); len(list) != 3 || !strings.Contains(list[1].Summary.EN, outer.File) || !strings.Contains(list[2].Cause.EN, "keeps its last list") {
			t.Errorf("got %+v", list)
		}
		refusals := func() []problem.Problem {
			return []problem.Problem{{File: inner.File, Hosts: []string{"10.0.0.7"}}, {File: inner.File, Hosts: []string{"10.0.0.8"}}}
		}
		if left := r.Without(refusals)(); len(left) != 1 || left[0].Hosts[0] != "10.0.0.8" {
			t.Errorf("got %+v, want only the refusal of the command that does not report", left)
		}
	})
}

func TestReportsNeedReadPermission(t *testing.T) {
	withRig(t, func(r *rig) {
		stranger := Sender{User: "stranger"}
		if err := r.Report(t.Context(), stranger, reportOf("1", "", time.Minute)); err == nil {
			t.Error("a stranger has opened a problem")
		}
		r.send(reportOf("1", "", time.Minute))
		if err := r.Report(t.Context(), stranger, reportOf("2", opsv1.RenderStopped, 0)); err == nil {
			t.Error("a stranger has ended a problem")
		}
		r.sender.Rights = nil // the permission is withdrawn, which the command must be able to tell
		r.send(reportOf("1", "", time.Minute))
		r.want("fails", "")
	})
}

// as returns a sender with another user, at an address.
func (r *rig) as(user, address string) Sender {
	return Sender{User: user, Rights: r.sender.Rights, From: netip.MustParseAddr(address)}
}

func TestOtherReadersCannotHideAStaleFile(t *testing.T) {
	for name, tt := range map[string]struct {
		user, from string
		exits      []string
	}{
		"another machine":           {"reader", "10.8.8.8", []string{opsv1.RenderStopped, "", opsv1.RenderFailed, opsv1.RenderStopped}},
		"a stop from the machine":   {"reader", "10.9.9.9", []string{opsv1.RenderStopped}},
		"no login, on that machine": {auth.AnonymousUser, "10.9.9.9", []string{"", opsv1.RenderStopped}},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.send(reportOf("1", "", time.Minute))
				r.sender = r.as(tt.user, tt.from)
				for _, cause := range []string{"refused the list of orders", "has stopped reporting"} {
					for i, exit := range tt.exits {
						r.send(reportOf(fmt.Sprint(cause, i), exit, 0))
					}
					r.want(cause, "")
					time.Sleep(time.Minute)
				}
			})
		})
	}
}

func TestCommandReturnsWithNewCredentials(t *testing.T) {
	for name, tt := range map[string]struct{ run, from string }{
		"the same run": {"1", "10.8.8.8"}, "through the same proxy": {"2", "10.9.9.9"}, "from its own address": {"2", "10.0.0.7"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.send(reportOf("1", "", 0))
				time.Sleep(time.Minute)
				r.want("has stopped reporting", "")
				r.sender = r.as("token:next", tt.from)
				r.send(reportOf(tt.run, "", 0))
				r.want("", "")
				r.send(reportOf(tt.run, opsv1.RenderFailed, 0))
				r.want("exited with an error", "")
			})
		})
	}
}

func TestFileIsWatchedAlthoughAnotherUserHasNamedItFirst(t *testing.T) {
	withRig(t, func(r *rig) {
		proxy := r.sender
		r.sender = r.as("reader", "10.8.8.8")
		r.send(reportOf("1", "", 0))
		if err := r.Report(t.Context(), proxy, reportOf("2", "", time.Minute)); err != nil {
			t.Fatal(err)
		}
		r.send(reportOf("1", "", 0))
		if list := r.Problems(); len(list) != 1 || !strings.Contains(list[0].Cause.EN, "refused the list") {
			t.Errorf("got %+v", list)
		}
		if err := r.Report(t.Context(), proxy, reportOf("2", "", 0)); err != nil || len(r.Problems()) > 0 {
			t.Errorf("after the recovery, got %v and %+v", err, r.Problems())
		}
	})
}

func TestEachUserLeavesRoomForTheOthers(t *testing.T) {
	var s State
	fill := func(user string) (n int) {
		for s.put(&record{File: fmt.Sprint(user, n), User: user}) == nil {
			n++
		}
		return n
	}
	if err := s.put(&record{File: "stopped", User: "proxy", Exit: opsv1.RenderStopped}); err != nil {
		t.Fatal(err)
	}
	if anonymous, reader := fill(auth.AnonymousUser), fill("reader"); anonymous != 8191 || reader != 4096 || s.get("/:stopped") == nil {
		t.Errorf("they have got %d and %d records, or have displaced another user's", anonymous, reader)
	}
	if n := fill("proxy"); n < 2000 {
		t.Errorf("the next user has got %d records", n)
	}
	if err := s.put(&record{File: "reader0", User: "reader", Stale: fault{Cause: opsv1.RenderRefused}}); err != nil {
		t.Errorf("a user at the limit cannot report a fault: %v", err)
	}
	if err := s.put(&record{File: "reader0", User: "token:next"}); err != nil || s.put(&record{File: "more", User: "reader"}) == nil {
		t.Errorf("got %v for a takeover, or the former user can add more", err)
	}
}

func TestFullTableForgetsOnlyStoppedCommands(t *testing.T) {
	var s State
	large := func(n int, exit string) *record {
		return &record{File: fmt.Sprint(n), Exit: exit, Services: make([]uint64, maxWeight/8/3)}
	}
	for n, tt := range []struct {
		exit string
		fits bool
	}{{opsv1.RenderStopped, true}, {exitLost, true}, {"", true}, {"", false}} {
		if err := s.put(large(n, tt.exit)); (err == nil) != tt.fits {
			t.Errorf("record %d: got %v", n, err)
		}
	}
}

func FuzzState(f *testing.F) {
	f.Add([]byte(`{"op":"renders/put","record":{"file":"/a","run":"1","services":[1,2],"stale":{"cause":"empty","since":1}}}`))
	f.Add([]byte(`{"op":"renders/sweep","time":1,"lost":{"/:/a":"1"}}`))
	f.Add([]byte(`[null]`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var s, restored State
		_, _ = s.Restore(bytes.NewReader(data))
		s.Apply(data, 0, 0)
		write := s.Snapshot()
		if write == nil {
			return
		}
		var first, second bytes.Buffer
		_ = write(&first)
		install, err := restored.Restore(bytes.NewReader(first.Bytes()))
		if err != nil {
			t.Fatal(err)
		}
		install()
		_ = restored.Snapshot()(&second)
		if first.String() != second.String() || s.weight != restored.weight || !maps.Equal(s.shares, restored.shares) {
			t.Errorf("got %s, want %s", &second, &first)
		}
	})
}
