package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// poll is what member a learns about another member, or itself, in one round.
type poll struct {
	status
	trip    time.Duration
	err     error
	silent  bool              // it does not report to the leader
	noticed consensus.Symptom // by the leader
	drained bool
	unknown []string // commands
}

// diagnoseAfter polls the members a, b and c of a busy cluster for 20 s. fault changes the results
// after the first round.
func diagnoseAfter(fault func(a, b, c *poll)) *diagnosis {
	var m monitor
	d := &diagnosis{members: make([]consensus.MemberStatus, 3)}
	for round := range uint64(10) {
		time.Sleep(pollEvery)
		polls := slices.Repeat([]poll{{status: status{Version: "v2", Auth: true, HasLeader: true, Applied: 100 * (round + 1)}}}, 3)
		if round > 0 {
			fault(&polls[0], &polls[1], &polls[2])
		}
		for i, p := range polls {
			member := &d.members[i]
			member.ID = string(rune('a' + i))
			member.Self = i == 0
			member.Role = consensus.RoleVoter
			member.Symptom = p.noticed
			member.UnknownCommands = p.unknown
			member.Info, _ = json.Marshal(memberInfo{Host: member.ID, Port: 1, Drained: p.drained})
			if !p.silent {
				member.Seen = time.Now()
				member.Applied = p.Applied
			}
			m.record(member.ID, p.status, p.trip, p.err)
		}
		d.leader = ""
		if polls[0].HasLeader {
			d.leader = "b"
		}
	}
	d.contacts = m.all()
	return d
}

func TestDiagnosis(t *testing.T) {
	lost := func(p *poll, err error) { p.err, p.silent = err, true }
	fullDisk := func(p *poll) {
		p.Symptom = consensus.Symptom{Kind: consensus.SymptomDisk, Text: "no space"}
		p.HasLeader = false
		p.Applied = 100
	}
	for _, tt := range []struct {
		name      string
		fault     func(a, b, c *poll)
		problems  string // member:kind
		text      string // in one of them
		tolerates int
		ready     bool
		warning   string
	}{
		{"none", func(_, _, _ *poll) {}, "", "", 1, true, ""},
		{"killed", func(_, _, c *poll) { lost(c, syscall.ECONNREFUSED) }, "c:down", "nothing listens", 0, true, ""},
		{"deleted pod", func(_, _, c *poll) { lost(c, &net.DNSError{IsNotFound: true}) }, "c:down", "members remove", 0, true, ""},
		{"unknown name", func(_, _, c *poll) { lost(c, &net.DNSError{IsNotFound: true}) }, "c:down", "cannot be resolved", 0, true, ""},
		{"replaced disk", func(_, _, c *poll) { lost(c, &peer.WrongMemberError{Want: "c", Got: "d"}) }, "c:down", "another server answers", 0, true, ""},
		{"no route", func(_, _, c *poll) { lost(c, syscall.EHOSTUNREACH) }, "c:down", "members remove", 0, true, ""},
		{"paused", func(_, _, c *poll) { lost(c, context.DeadlineExceeded) }, "c:down", "paused", 0, true, ""},
		{"other secret", func(_, _, c *poll) { lost(c, errors.New("another secret")) }, "c:down", "another secret", 0, true, ""},
		{"wiped", func(_, _, c *poll) {
			lost(c, errors.New("refused"))
			c.noticed = consensus.Symptom{Kind: consensus.SymptomReplaced, Text: "another server"}
		}, "c:replaced", "another server", 0, true, ""},
		{"port closed", func(_, _, c *poll) { c.err = context.DeadlineExceeded }, "c:unreachable", "can reach the leader", 1, true, ""},
		{"port closed for the leader", func(_, _, c *poll) {
			c.err = context.DeadlineExceeded
			c.noticed = consensus.Symptom{Kind: consensus.SymptomLink, Text: "firewall"}
		}, "c:link", "firewall", 0, true, ""},
		{"distant", func(_, _, c *poll) { c.trip = 700 * time.Millisecond }, "c:distant", "700ms", 1, true, ""},
		{"overloaded", func(_, _, c *poll) { c.Overloaded = true }, "", "", 1, true, ""},
		{"overloaded and slow", func(_, _, c *poll) {
			c.Overloaded = true
			c.trip = 700 * time.Millisecond
		}, "c:distant c:overload", "short of CPU", 1, true, ""},
		{"a little behind", func(_, _, c *poll) { c.Applied -= 50 }, "", "", 1, true, ""},
		{"far behind", func(_, _, c *poll) { c.Applied = 100 + c.Applied/100 }, "c:lag", "890 log entries", 1, true, ""},
		{"other disk", func(_, _, c *poll) { fullDisk(c) }, "c:disk", "no space", 0, true, ""},
		{"own disk", func(a, _, _ *poll) { fullDisk(a) }, "a:disk", "no space", 0, false, "disk"},
		{"all disks", func(a, b, c *poll) { fullDisk(a); fullDisk(b); fullDisk(c) }, "a:disk b:disk c:disk", "", 0, true, "disk"},
		{"little space", func(_, b, _ *poll) { b.DiskLow, b.DiskFree = true, 5<<20 }, "b:disk-space", "5 MiB", 1, true, ""},
		{"no majority", func(a, b, c *poll) {
			a.HasLeader = false
			lost(b, syscall.ECONNREFUSED)
			lost(c, syscall.ECONNREFUSED)
		}, "a:no-leader b:down c:down", "", 0, true, "no contact with a leader"},
		{"refused", func(a, b, c *poll) {
			a.HasLeader = false
			a.Symptom = consensus.Symptom{Kind: consensus.SymptomJoin, Text: "secret"}
			lost(b, errors.New("secret"))
			lost(c, errors.New("secret"))
		}, "a:join b:down c:down", "", 0, false, "cannot join"},
		{"other data", func(a, _, _ *poll) {
			a.Symptom = consensus.Symptom{Kind: consensus.SymptomDigest, Text: "differs"}
		}, "a:digest", "differs", 1, true, "persistent data that differs"},
		{"authentication off on one", func(_, b, _ *poll) { b.Auth = false }, "b:auth", "Anyone", 1, true, ""},
		{"authentication off on all", func(a, b, c *poll) { a.Auth, b.Auth, c.Auth = false, false, false }, "", "", 1, true, ""},
		{"cluster time ahead", func(a, b, c *poll) {
			a.Offset = 4 * time.Hour
			b.Offset = 4 * time.Hour
			c.Offset = 4 * time.Hour
		}, "a:clock b:clock c:clock", "4h0m0s ahead", 1, true, ""},
		{"copying", func(_, _, c *poll) {
			c.Symptom = consensus.Symptom{Kind: consensus.SymptomCopying, Text: "41%"}
			c.Applied = 100
		}, "c:copying", "41%", 0, true, ""},
		{"behind", func(a, _, _ *poll) { a.Behind = true }, "a:behind", "other members", 1, false, "behind"},
		{"all behind", func(a, b, c *poll) { a.Behind, b.Behind, c.Behind = true, true, true }, "a:behind b:behind c:behind", "", 1, true, "behind"},
		{"damaged file", func(_, b, _ *poll) { b.Damage = "log.db" }, "b:damage", "log.db", 1, true, ""},
		{"other limits", func(a, b, c *poll) {
			a.Compared = map[string]string{"size": "9", "count": "5", "new": "1"}
			b.Compared = map[string]string{"size": "9", "count": "5"}
			c.Compared = map[string]string{"size": "1", "count": "5"}
		}, "c:settings", "members: size is 1 instead of 9 ", 1, true, ""},
		{"rolling restart with a new value", func(_, _, c *poll) {
			c.NotInForce = []opsv1.Setting{{Name: "site", Own: "main", InForce: "west"}}
			c.Lasted = rollingRestart - time.Second
		}, "", "", 1, true, ""},
		{"forgotten flag", func(_, _, c *poll) {
			c.NotInForce = []opsv1.Setting{{Name: "site", Own: "main", InForce: "west"}}
			c.Lasted = rollingRestart
		}, "c:settings", "site is main, but the cluster uses west", 1, true, ""},
		{"old version that is down", func(_, _, c *poll) {
			lost(c, syscall.ECONNREFUSED)
			c.unknown = []string{"publish"}
		}, "c:down c:version", "until all members are upgraded", 0, true, ""},
		{"drained", func(a, _, _ *poll) { a.drained = true }, "", "", 1, false, "drained"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := diagnoseAfter(tt.fault)
				list := d.list()
				var problems []string
				for _, m := range list.Members {
					for _, p := range m.Problems {
						problems = append(problems, m.ID+":"+p.Kind)
					}
				}
				checkChinese(t, list)
				if got := strings.Join(problems, " "); got != tt.problems || !strings.Contains(fmt.Sprint(list), tt.text) || list.Tolerates != tt.tolerates {
					t.Errorf("got %+v\nwant the problems %q with %q, and %d tolerated failures", list, tt.problems, tt.text, tt.tolerates)
				}
				ready, warning := d.readiness("a", d.contacts["a"].status.Symptom, d.contacts["a"].status.Behind, isDrained(&d.members[0]))
				if ready != tt.ready || !strings.Contains(warning, tt.warning) || (warning == "") != (tt.warning == "") {
					t.Errorf("ready is %v with %q, want %v with %q", ready, warning, tt.ready, tt.warning)
				}
			})
		})
	}
}

func TestNewMemberIsAskedBeforeItHasAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := diagnoseAfter(func(_, _, _ *poll) {})
		d.members = append(d.members, consensus.MemberStatus{})
		d.members[3].ID = "d"
		if got := d.list().Members[3]; got.State == "up" || len(got.Problems) > 0 {
			t.Errorf("before the first call: got %+v, want a member that is not up and has no problem", got)
		}
		var c contact
		c.record(status{}, answerTime, context.DeadlineExceeded, 0)
		d.contacts["d"] = c
		if got := d.list().Members[3].Problems; len(got) != 1 || got[0].Kind != opsv1.ProblemDown {
			t.Errorf("after a failed call: got %+v, want the problem %q", got, opsv1.ProblemDown)
		}
	})
}

func TestOthersMayBeCurrent(t *testing.T) {
	const patience = time.Minute
	refused := syscall.ECONNREFUSED
	silent := context.DeadlineExceeded
	alone := func(errB, errC error) func(a, b, c *poll) {
		return func(a, b, c *poll) {
			a.HasLeader = false
			b.HasLeader = false
			c.HasLeader = false
			b.err = errB
			c.err = errC
		}
	}
	for _, tt := range []struct {
		name     string
		fault    func(a, b, c *poll)
		leads    bool
		paused   time.Duration // since the last poll
		patience time.Duration
		want     bool
	}{
		{name: "only late", fault: func(_, _, _ *poll) {}, want: true},
		{name: "others have a leader", fault: func(a, _, _ *poll) { a.HasLeader = false }, want: true},
		{name: "nobody has a leader", fault: alone(nil, nil), patience: patience},
		{name: "the others have just begun an election", fault: func(a, b, c *poll) {
			if a.Applied == 1000 { // the last round
				alone(nil, nil)(a, b, c)
			}
		}, patience: patience, want: true},
		{name: "the others have stopped", fault: alone(refused, refused), patience: patience},
		{name: "the names of the others are gone", fault: alone(&net.DNSError{IsNotFound: true}, &net.DNSError{IsNotFound: true}), patience: patience},
		{name: "the silent member is no majority", fault: alone(refused, silent), patience: patience},
		{name: "a majority is silent", fault: alone(silent, silent), patience: patience, want: true},
		{name: "a majority is silent for long", fault: alone(silent, silent), patience: 10 * time.Second},
		{name: "after a pause", fault: alone(refused, refused), paused: time.Hour, patience: patience, want: true},
		{name: "leader whose followers do not know that they are behind", fault: func(_, _, _ *poll) {}, leads: true, want: true},
		{name: "leader whose followers are behind", fault: func(_, b, c *poll) { b.Behind, c.Behind = true, true }, leads: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				started := time.Now()
				d := diagnoseAfter(tt.fault)
				if tt.leads {
					d.leader = "a"
				}
				time.Sleep(tt.paused)
				if got := d.othersMayBeCurrent(started, tt.leads, tt.patience); got != tt.want {
					t.Errorf("got %v, want %v", got, tt.want)
				}
			})
		})
	}
}

// checkChinese checks that each problem is also described in Chinese, with advice if it has any.
func checkChinese(t *testing.T, list opsv1.Members) {
	t.Helper()
	isChinese := func(s string) bool {
		return strings.ContainsFunc(s, func(r rune) bool { return unicode.Is(unicode.Han, r) }) && !strings.Contains(s, "%!")
	}
	for i := range list.Members {
		for _, p := range list.Members[i].Problems {
			if !isChinese(p.Chinese.Text) || p.Advice != "" && !isChinese(p.Chinese.Advice) {
				t.Errorf("a Chinese text is missing: %+v", p)
			}
		}
	}
}

// A member that has only ever met another cluster may be a forgotten machine, whose data is outdated.
func TestMemberThatAnotherClusterRefusesIsNotReady(t *testing.T) {
	for _, isRefused := range []bool{false, true} {
		d := diagnosis{isRefused: isRefused}
		if ready, warning := d.readiness("a", consensus.Symptom{Kind: consensus.SymptomOtherCluster}, false, false); ready == isRefused {
			t.Errorf("refused: %v, ready: %v, %s", isRefused, ready, warning)
		}
	}
}
