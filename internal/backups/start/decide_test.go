package start

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// facts are the arguments of [Decide], and a part of the words that it should give.
type facts struct {
	disk     Disk
	backups  Survey
	peers    Peers
	settings Settings
	says     string
}

func having(backups ...Backup) Survey { return Survey{Newest: backups} }

// table is the rule. docs/internals/starts.md shows its rows, of which the first that applies decides.
func table() []row {
	var (
		data       = Disk{HasData: true, Line: "a", Noted: 4, IsNoted: true}
		a          = Backup{Line: "a", Number: 4, Site: "east", Host: "vm1"}
		later      = Backup{Line: "a", Number: 5, Site: "east", Host: "vm2"}
		b          = Backup{Line: "b", Number: 9, Site: "east"}
		west       = Backup{Line: "w", Site: "west"}
		untouched  = Backup{Line: "u", Site: "east", Untouched: true}
		unreadable = Survey{Unreadable: "the folder /b does not exist"}
		plain      = Settings{Site: "east"}
		member     = Settings{Site: "east", Clustered: true, Joins: true, Expect: 3}
		automatic  = Settings{Site: "east", RestoreIfEmpty: true}

		restored      = Backup{Line: "r", Site: "east", Continues: "a", Time: time.Unix(1, 0)}
		restoredAgain = Backup{Line: "s", Site: "east", Continues: "r", Time: time.Unix(2, 0)}
	)
	return []row{
		{"has data", "the server's cluster is running", Join, "", []facts{
			{disk: data, backups: having(later), peers: Peers{Running: true}, settings: member},
		}},
		{"has data", "the backups are newer than the data", Hold, "", []facts{
			{disk: data, backups: having(later, b), settings: plain, says: "host vm2"},
			{disk: data, backups: having(later), settings: member, says: ConfirmCommand},
			{disk: data, backups: having(a, Backup{Line: "c", Outdates: []string{"a"}}), settings: plain, says: "cluster c "},
			{disk: data, backups: having(a, restored), settings: plain, says: "cluster r "},
			{disk: data, backups: having(restored), settings: plain, says: "cluster r "},
			{disk: data, backups: having(later, restored), settings: plain, says: "cluster r "},
			{disk: data, backups: having(restoredAgain, a, restored), settings: plain, says: "cluster s "},
			{disk: data, backups: having(Backup{Line: "a", Number: 5, Damaged: true}), settings: automatic},
		}},
		{"has data", "the server is a cluster member", Join, "", []facts{
			{disk: data, backups: having(a), settings: member},
			{disk: data, backups: having(a, restoredAgain), settings: member},
			{disk: data, backups: having(a, Backup{Line: "w", Site: "west", Continues: "a"}), settings: member},
			{disk: data, backups: having(Backup{Line: "a", Number: 13, Unnoted: true}), settings: member},
		}},
		{"has data", "the server is standalone", Serve, "", []facts{
			{disk: data, backups: having(a, b), settings: plain},
			{disk: data, backups: unreadable, settings: plain, says: "cannot check"},
			{disk: Disk{HasData: true, Line: "a"}, backups: having(later), settings: plain},
			{disk: data, settings: Settings{Restore: true}},
		}},
		{"is empty", "the servers in `--join` already form a cluster", Join, "", []facts{
			{backups: unreadable, peers: Peers{Running: true}, settings: member},
		}},
		{"is empty", "`--join` is set without `--bootstrap-expect`", Join, "", []facts{
			{backups: having(a), settings: Settings{Site: "east", Clustered: true, Joins: true, RestoreIfEmpty: true}, says: "--bootstrap-expect"},
		}},
		{"is empty", "`--restore` is set", Restore, "", []facts{
			{backups: unreadable, settings: Settings{Restore: true}},
		}},
		{"is empty", "the backup location is missing or unreadable", Wait, Unreadable, []facts{
			{backups: unreadable, settings: automatic, says: "--backup-to off"},
			{backups: unreadable, settings: Settings{StartEmpty: []string{"a"}}, says: "/b does not exist"},
		}},
		{"is empty", "another member is waiting, and no member is restoring a backup", Wait, OtherMember, []facts{
			{peers: Peers{Objection: "it has found backups"}, settings: member, says: "it has found backups"},
		}},
		{"is empty", "there are no backups, or only ignored backups (see below)", Found, "", []facts{
			{settings: automatic},
			{backups: having(untouched), settings: plain},
			{backups: having(a), settings: Settings{Site: "east", RestoreIfEmpty: true, StartEmpty: []string{"a"}}},
			{backups: having(Backup{Line: "a", Superseded: true}, b), settings: Settings{Site: "east", StartEmpty: []string{"b"}}},
			{backups: having(west), settings: Settings{Site: "east", Follows: true}},
			{backups: having(west), settings: Settings{Site: "east", Follows: true, RestoreIfEmpty: true}},
		}},
		{"is empty", "all backups are from another `--site`", Wait, OtherSite, []facts{
			{backups: having(west), settings: plain, says: "a separate --backup-to"},
			{backups: having(west), settings: automatic},
		}},
		{"is empty", "`--restore-if-empty` is not set", Wait, BackupsExist, []facts{
			{backups: having(a), settings: plain, says: "--restore LOCATION, where"},
			{backups: having(Backup{Line: "a", Site: "east", Encrypted: true}), settings: plain, says: "--restore-identity"},
			{backups: having(a, untouched), settings: plain, says: "--restore-cluster a"},
			{backups: having(a, b), settings: Settings{Site: "east", StartEmpty: []string{"a"}}, says: "--start-empty b."},
			{backups: having(a, west), settings: Settings{Site: "east", Follows: true}, says: "--start-empty a."},
			{backups: having(Backup{Line: "a"}), settings: Settings{Site: "east", Follows: true}},
		}},
		{"is empty", "several clusters of this site have backups", Wait, SeveralLines, []facts{
			{backups: having(a, b), settings: automatic, says: "--start-empty a,b"},
		}},
		{"is empty", "the newest backup is damaged", Wait, Damaged, []facts{
			{backups: having(Backup{Line: "a", Damaged: true}), settings: automatic, says: "--restore-time"},
		}},
		{"is empty", "the backup has no site name", Wait, OtherSite, []facts{
			{backups: having(Backup{Line: "a"}), settings: automatic},
		}},
		{"is empty", "the server is standalone, but the backup is from a cluster", Wait, NeedsCluster, []facts{
			{backups: having(Backup{Line: "a", Site: "east", Clustered: true}), settings: automatic},
		}},
		{"is empty", "`--restore-identity` does not decrypt the backup", Wait, WrongKey, []facts{
			{backups: having(Backup{Line: "a", Site: "east", KeyFault: "no such file"}), settings: automatic, says: "no such file"},
		}},
		{"is empty", "none of the above", Restore, "", []facts{
			{backups: having(a, west, untouched), settings: automatic, says: "cluster a "},
			{backups: having(Backup{Line: "a", Superseded: true}, b), settings: automatic, says: "cluster b "},
			{backups: having(untouched, Backup{Line: "v", Site: "east", Untouched: true, Time: time.Unix(1, 0)}), settings: automatic, says: "cluster v "},
			{backups: having(a), settings: Settings{Site: "east", RestoreIfEmpty: true, Clustered: true, Joins: true, Expect: 3}},
		}},
	}
}

type row struct {
	disk, when string
	action     Action
	reason     Reason
	cases      []facts
}

func TestMemberWithDataCopiesNothing(t *testing.T) {
	for hasData, want := range map[bool]string{true: "rejoins its cluster with its own data", false: "copies the data"} {
		step := Decide(Disk{HasData: hasData}, Survey{}, Peers{Running: true}, Settings{Clustered: true})
		if got := step.Words().String(); !strings.Contains(got, want) {
			t.Errorf("with data: %v: got %q, want %q", hasData, got, want)
		}
	}
}

func TestDecide(t *testing.T) {
	for _, r := range table() {
		for i, f := range r.cases {
			got := Decide(f.disk, f.backups, f.peers, f.settings)
			if got.Action != r.action || got.Reason != r.reason || !strings.Contains(got.Words().String(), f.says) {
				t.Errorf("%s, %s, case %d: got %s %s (%s), want %s %s with %q", r.disk, r.when, i, got.Action, got.Reason, got.Words(), r.action, r.reason, f.says)
			}
		}
	}
}

// Anybody may read the summary and the advice of a waiting server.
func TestOnlyTheCauseHasDetails(t *testing.T) {
	for _, r := range table() {
		for _, f := range r.cases {
			words := Decide(f.disk, f.backups, f.peers, f.settings).Words()
			words.Cause.EN = ""
			if text := words.String(); strings.Contains(text, "vm") || strings.Contains(text, "/b") {
				t.Errorf("%s: %s", r.when, text)
			}
		}
	}
}

func TestHoldOffersTheRestoreFirst(t *testing.T) {
	for want, test := range map[string]struct{ clustered, encrypted bool }{
		"rollcall restore --cluster a LOCATION":                             {},
		"rollcall restore --cluster a --identity KEYFILE LOCATION":          {encrypted: true},
		"--restore LOCATION --restore-cluster a":                            {clustered: true},
		"--restore LOCATION --restore-cluster a --restore-identity KEYFILE": {clustered: true, encrypted: true},
	} {
		advice := Step{Action: Hold, Clustered: test.clustered, Backups: []Backup{{Line: "a", Encrypted: test.encrypted}}}.Words().Advice
		for _, text := range []string{advice.EN, advice.ZH} {
			if first := strings.Split(text, "`")[1]; first != want || strings.Contains(text, ConfirmCommand+" --yes") {
				t.Errorf("the advice should begin with %q, and offer only the preview of a confirmation: %s", want, text)
			}
		}
	}
}

func TestInternalsShowTheTable(t *testing.T) {
	var want []string
	for _, r := range table() {
		outcome := string(r.action)
		if r.action == Found {
			outcome = "start empty"
		}
		if r.reason != "" {
			outcome = fmt.Sprintf("%s: `%s`", r.action, r.reason)
		}
		want = append(want, fmt.Sprintf("| %s | %s | %s |", r.disk, r.when, outcome))
	}
	text, err := os.ReadFile("../../../docs/internals/starts.md")
	if err != nil {
		t.Fatal(err)
	}
	got := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool {
		return !strings.HasPrefix(line, "| has data |") && !strings.HasPrefix(line, "| is empty |")
	})
	if !slices.Equal(got, want) {
		t.Errorf("docs/internals/starts.md should have these rows:\n%s", strings.Join(want, "\n"))
	}
}

func TestRehearse(t *testing.T) {
	own := Backup{Line: "a", Site: "east"}
	other := Backup{Line: "b", Site: "east"}
	member := func(expect int, step Step) Prediction { return Prediction{Host: "vm", Step: &step, Expect: expect} }
	restores := Step{Action: Restore, Backups: []Backup{own}}
	joins := member(0, Step{Action: Join})
	pod := func(expect int, step Step) Prediction {
		return Prediction{Host: "pod", Step: &step, Expect: expect, IsScaled: true}
	}
	for name, tt := range map[string]struct {
		members []Prediction
		advice  string // empty if the cluster comes back
		rivals  int
	}{
		"not wanted":           {members: []Prediction{{}, {}}},
		"standalone":           {members: []Prediction{member(0, restores)}},
		"first member founds":  {members: []Prediction{joins, member(0, restores), joins}},
		"one has the setting":  {members: []Prediction{{Expect: 2}, member(2, restores)}},
		"all only join":        {members: []Prediction{joins, joins, joins}, advice: "--bootstrap-expect 3"},
		"too few founders":     {members: []Prediction{member(3, restores), joins, joins}, advice: "--bootstrap-expect 3"},
		"pods scaled down":     {members: []Prediction{pod(5, restores), pod(5, restores), pod(5, restores)}},
		"pods scaled up":       {members: []Prediction{pod(3, restores), pod(3, restores), pod(5, restores), pod(5, restores), pod(5, restores)}},
		"pods only join":       {members: []Prediction{pod(0, Step{Action: Join}), pod(0, Step{Action: Join})}, advice: "--bootstrap-expect 2"},
		"one lacks the key":    {members: []Prediction{member(2, restores), member(2, Step{Action: Wait, Reason: WrongKey})}, advice: "--restore-identity"},
		"own line is ignored":  {members: []Prediction{member(0, Step{Action: Found})}, advice: "start-empty"},
		"another line is used": {members: []Prediction{member(0, Step{Action: Restore, Backups: []Backup{other}})}, advice: ConfirmCommand, rivals: 1},
		"an earlier trial": {
			members: []Prediction{member(0, Step{Action: Wait, Reason: SeveralLines, Backups: []Backup{own, other, {Line: "w", Site: "west"}}})},
			advice:  ConfirmCommand, rivals: 1,
		},
	} {
		got := Rehearse("a", "east", tt.members)
		if (got == nil) != (tt.advice == "") || got != nil && (!strings.Contains(got.Advice.EN, tt.advice) || len(got.Rivals) != tt.rivals) {
			t.Errorf("%s: got %+v, want the advice %q and %d rivals", name, got, tt.advice, tt.rivals)
		}
	}
}
