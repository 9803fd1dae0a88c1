package activesettings

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// values parses settings such as "backup-to=a notify.targets=x,y". The others have their defaults.
func values(text string) Values {
	v := Values{BackupTo: nil, Recipients: nil, Targets: nil, "site": {"main"}, "follow-accounts": {"on"}}
	for setting := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(setting, "=")
		v[name] = strings.Split(value, ",")
	}
	return v
}

// rig is a cluster whose log applies each command to all members at once. It implements [Log].
type rig struct {
	elected time.Time
	t       *testing.T
	cluster memberstest.Cluster
	peers   []*memberstest.Member
	keepers []*Keeper
	entries [][]byte
	notes   []string
	leader  int
}

// memberLog is the log as one member sees it.
type memberLog struct {
	*rig
	index int
}

func (l memberLog) IsLeader() bool { return l.leader == l.index }

func (r *rig) Sync(context.Context) error { return nil }

func (r *rig) Voters() (ids []string) {
	for i := range r.peers {
		ids = append(ids, fmt.Sprint(i))
	}
	return ids
}

func (r *rig) HandOverTo(id string) error {
	r.leader = slices.Index(r.Voters(), id)
	return nil
}

func (*rig) CheckCommand(string) error { return nil }

func (r *rig) Propose(_ context.Context, data []byte) (_ any, err error) {
	r.entries = append(r.entries, data)
	for _, k := range r.keepers {
		err = k.deps.State.Apply(data, 0, 0).Err
	}
	return nil, err
}

func newRig(t *testing.T, settings ...string) *rig {
	r := &rig{t: t, elected: time.Now(), keepers: make([]*Keeper, len(settings))}
	for i := range settings {
		r.peers = append(r.peers, r.cluster.Add(fmt.Sprint(i), fmt.Sprint("host", i)))
	}
	for i, text := range settings {
		r.start(i, text)
	}
	return r
}

// start starts a member, or restarts it with other settings.
func (r *rig) start(i int, settings string) {
	state := NewState(Local{
		Own: values(settings), Defaults: values(""), Show: func(_ string, value []string) string { return fmt.Sprint(value) },
		Noted: func(_ int64, _ command.Cause, what phrase.Phrase) { r.notes = append(r.notes, what.Text) },
	})
	for _, entry := range r.entries {
		state.Apply(entry, 0, 0)
	}
	log := memberLog{r, i}
	deps := Deps{State: state, Log: log, Leadership: log, ID: fmt.Sprint(i), Now: func() int64 { return 0 }, Logger: slog.New(slog.DiscardHandler)}
	if len(r.peers) > 1 {
		deps.Others = r.peers[i]
	}
	r.keepers[i] = NewKeeper(deps)
	r.keepers[i].running.Store(true)
}

// expect lets all members work, and compares the settings in force and the leader's problems.
func (r *rig) expect(settings string, kinds ...string) {
	r.t.Helper()
	for range 2 {
		for i, k := range r.keepers {
			var found findings
			if i == r.leader {
				found = k.lead(r.t.Context(), r.elected)
			}
			k.noteRound(found)
		}
	}
	leader := r.keepers[r.leader]
	var got []string
	for _, p := range leader.Problems() {
		got = append(got, p.Kind)
	}
	if inForce := leader.deps.State.Values(); !maps.EqualFunc(inForce, values(settings), sameItems) || !slices.Equal(got, kinds) {
		r.t.Errorf("%v is in force, with the problems %v; want %q with %v", inForce, got, settings, kinds)
	}
}

const encrypted = "backup-to=a backup-recipient=key"

func TestRestarts(t *testing.T) {
	for name, tt := range map[string]struct {
		before   string
		restarts []string // the settings of the first members
		want     string
		problems []string
	}{
		"the leader forgets all":  {before: encrypted + " follow-accounts=off", restarts: []string{""}, want: encrypted + " follow-accounts=off"},
		"a majority has another":  {before: encrypted, restarts: []string{"backup-to=b", "backup-to=b"}, want: encrypted},
		"all have another":        {before: "backup-to=a", restarts: []string{"backup-to=b", "backup-to=b", "backup-to=b"}, want: "backup-to=b"},
		"setting by setting":      {restarts: []string{"backup-to=b follow-accounts=off", "backup-to=b", "backup-to=b"}, want: "backup-to=b"},
		"order does not count":    {restarts: []string{"notify.targets=x,y", "notify.targets=y,x", "notify.targets=y,x,y"}, want: "notify.targets=x,y"},
		"one forgets a first key": {restarts: []string{encrypted, encrypted, "backup-to=a"}},
		"all forget the key": {
			before: encrypted, restarts: []string{"backup-to=a", "backup-to=a", "backup-to=a"},
			want: encrypted, problems: []string{opsv1.KindSettingsPending},
		},
		"all rename the site": {before: "site=east", restarts: []string{"site=west", "site=west", "site=west"}, want: "site=west"},
		"all forget the site": {
			before: "site=east", restarts: []string{"", "", ""},
			want: "site=east", problems: []string{opsv1.KindSettingsPending},
		},
		"all forget everything": {
			before: encrypted + " notify.targets=x", restarts: []string{"", "", ""},
			want: "backup-recipient=key", problems: []string{opsv1.KindSettingsEnded, opsv1.KindSettingsEnded},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, tt.before, tt.before, tt.before)
			r.expect(tt.before)
			for i, settings := range tt.restarts {
				r.start(i, settings)
			}
			r.expect(tt.want, tt.problems...)
		})
	}
}

func TestFirstRecordPrefersSetValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "", "", encrypted, "")
		r.peers[3].SetStopped(true)
		r.expect("")
		if r.keepers[0].MayLead() {
			t.Error("the leader acts before there is a record")
		}
		time.Sleep(firstRecordWait)
		r.expect(encrypted)
		if !r.keepers[0].MayLead() {
			t.Error("the leader does not act")
		}
	})
}

func TestVoterThatIsDownKeepsTheValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "backup-to=a", "backup-to=a", "backup-to=a")
		r.expect("backup-to=a")
		r.peers[2].SetStopped(true)
		r.start(0, "backup-to=b")
		r.start(1, "backup-to=b")
		r.expect("backup-to=a")
		time.Sleep(time.Hour)
		if list, lasted := r.keepers[1].Differences(); len(list) != 1 || lasted != time.Hour {
			t.Errorf("the differences %v have lasted %v", list, lasted)
		}
		if _, _, err := r.keepers[0].Apply(t.Context(), Order{Member: "2", Accepted: confirm.Everything()}, command.Cause{}); err == nil {
			t.Error("the values of a member that is down were applied")
		}
		if _, _, err := r.keepers[0].Apply(t.Context(), Order{Member: "1"}, command.Cause{}); err != nil {
			t.Error(err)
		}
		r.expect("backup-to=b")
	})
}

func TestEncryptionEndsOnlyWithConfirmation(t *testing.T) {
	r := newRig(t, encrypted)
	r.expect(encrypted)
	r.start(0, "")
	r.expect("backup-recipient=key", opsv1.KindSettingsEnded)
	if want := "backup-to is now [], and was [a]"; !slices.Contains(r.notes, want) {
		t.Errorf("the history has %q, want %q", r.notes, want)
	}
	r.start(0, "backup-to=b")
	r.expect("backup-to=b backup-recipient=key", opsv1.KindSettingsPending)
	if _, _, err := r.keepers[0].Apply(t.Context(), Order{}, command.Cause{}); !errors.As(err, new(*confirm.Objections)) {
		t.Errorf("got %v", err)
	}
	if _, _, err := r.keepers[0].Apply(t.Context(), Order{Accepted: confirm.Everything()}, command.Cause{}); err != nil || !r.keepers[0].deps.State.AllowsPlain() {
		t.Errorf("got %v", err)
	}
	r.expect("backup-to=b")
	r.start(0, encrypted)
	r.expect(encrypted)
	if r.keepers[0].deps.State.AllowsPlain() {
		t.Error("the confirmation has outlasted a new key")
	}
}

func TestLeaderWithoutTargetHandsOver(t *testing.T) {
	const both = "notify.targets=x,y"
	r := newRig(t, both, both, both)
	r.expect(both)
	r.start(0, "")
	r.start(1, "notify.targets=x")
	r.expect(both)
	if r.leader != 2 {
		t.Errorf("member %d leads", r.leader)
	}
	r.start(2, "notify.targets=y")
	r.expect(both, opsv1.KindTargetMissing)
	if r.leader != 2 {
		t.Errorf("member %d leads, although it has no more targets", r.leader)
	}
}

func TestPlainStandaloneServerRecordsNothing(t *testing.T) {
	r := newRig(t, "")
	r.expect("")
	if len(r.entries) > 0 {
		t.Errorf("the log has %s", r.entries)
	}
}

func FuzzState(f *testing.F) {
	f.Add([]byte(`{"op":"settings/record","next":{"revision":1,"values":{"backup-to":["a"]}}}`))
	f.Add([]byte(`{"revision":1,"values":{"backup-to":null}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		state := newRig(t, "").keepers[0].deps.State
		state.Apply(data, 0, 0)
		if install, err := state.Restore(bytes.NewReader(data)); err == nil {
			install()
		}
		write := state.Snapshot()
		if write == nil {
			return
		}
		var snapshot bytes.Buffer
		if err := write(&snapshot); err != nil {
			t.Fatal(err)
		}
		other := newRig(t, "").keepers[0].deps.State
		install, err := other.Restore(&snapshot)
		if err != nil {
			t.Fatal(err)
		}
		install()
		if !maps.EqualFunc(other.Values(), state.Values(), sameItems) {
			t.Errorf("%v became %v", state.Values(), other.Values())
		}
	})
}
