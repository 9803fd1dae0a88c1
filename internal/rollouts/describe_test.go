package rollouts

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/members"
)

// others is a cluster whose other members give fixed replies.
type others struct {
	members.Cluster
	replies []members.Reply
}

func (o others) Ask(context.Context, string, []byte, ...string) []members.Reply { return o.replies }

// stepBy returns a configuration whose version 2 is a step of an API.
func stepBy(t *testing.T, api string, cutoff int) *catalog.Config {
	key := catalog.Key{Namespace: "dev", Group: "g", DataID: "a"}
	data, err := catalog.Encode(&catalog.Write{Author: catalog.Author{API: api}, Changes: []catalog.Change{
		{Key: key, Content: "old"}, {Key: key, Content: "new", Gray: &catalog.Rule{Percent: 10, Cutoff: cutoff}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	c := catalog.New()
	if err := c.Apply(data).Err; err != nil {
		t.Fatal(err)
	}
	return c.InRollout()[0]
}

func TestStateOfAStep(t *testing.T) {
	ofServer, ofCommand, ofPerson, copied := stepBy(t, API, 7), stepBy(t, "operator", 7), stepBy(t, "operator", 0), stepBy(t, API, 7)
	watched := func(w watcher) []members.Reply {
		w.at = time.Now()
		answer, err := json.Marshal([]record{w.record(opsv1.ConfigKey(ofCommand.Key))})
		return []members.Reply{{Answer: answer, Err: err}}
	}
	running := func(release int64, storing bool) members.Reply {
		rollout := opsv1.Rollout{ConfigKey: opsv1.ConfigKey(ofServer.Key), State: opsv1.RolloutRunning, Release: release}
		answer, err := json.Marshal([]record{{Rollout: rollout, Storing: storing}})
		return members.Reply{Answer: answer, Err: err}
	}
	silent := members.Reply{Err: context.DeadlineExceeded}
	for name, tt := range map[string]struct {
		config  *catalog.Config
		replies []members.Reply
		want    string
	}{
		"another member runs it":       {ofServer, []members.Reply{silent, running(2, false)}, opsv1.RolloutRunning},
		"it is storing that step":      {ofServer, []members.Reply{running(0, true)}, opsv1.RolloutRunning},
		"it runs an earlier rollout":   {ofServer, []members.Reply{running(1, false)}, opsv1.RolloutUnfinished},
		"a member is silent":           {ofServer, []members.Reply{silent}, opsv1.RolloutUnknown},
		"a member sends nonsense":      {ofServer, []members.Reply{{Answer: []byte("[7]")}}, opsv1.RolloutUnknown},
		"a member has stopped":         {ofServer, []members.Reply{{Err: silent.Err, Stopped: true}}, opsv1.RolloutUnfinished},
		"a person has chosen it":       {ofPerson, []members.Reply{silent}, opsv1.RolloutManual},
		"a command watches it":         {ofCommand, watched(watcher{Step: 2, Newest: 2}), opsv1.RolloutManual},
		"a command has just stored it": {ofCommand, watched(watcher{Newest: 1}), opsv1.RolloutManual},
		"a command only looks at it":   {ofCommand, watched(watcher{Newest: 2}), opsv1.RolloutUnfinished},
		"its command has gone":         {ofCommand, nil, opsv1.RolloutUnfinished},
		"the primary site runs it":     {copied, nil, opsv1.RolloutManual},
	} {
		rn := &Runner{deps: Deps{Members: others{replies: tt.replies}}}
		if got := rn.gather(t.Context(), opsv1.ConfigKey(tt.config.Key)).describe(tt.config, tt.config == copied); got.State != tt.want {
			t.Errorf("%s: got %s, want %s", name, got.State, tt.want)
		}
	}
}
