//go:build !race

package registry

import (
	"bytes"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"

	"pgregory.net/rapid"
)

// TestDurableStateDependsOnTheLogAlone applies the same random durable commands to two
// stores. One of them also has ephemeral instances, different switches and expiry. Their
// durable state must be identical.
func TestDurableStateDependsOnTheLogAlone(t *testing.T) {
	durableSteps := []string{"register", "deregister", "override", "drop-override", "create", "update", "delete", "cluster", "check"}
	rapid.Check(t, func(t *rapid.T) {
		plain := newPair(t, true)
		busy := newPair(t, true)
		steps := rapid.SliceOfN(rapid.Custom(drawStep), 1, 200).Draw(t, "steps")
		for n, s := range steps {
			if !slices.Contains(durableSteps, s.Do) || s.Do == "register" && s.owner() != durableOwner || s.Do == "deregister" && s.owner() != durableOwner {
				busy.ephemeralStep(s)
				continue
			}
			c := s.durable(Meta{At: command.Instant{Wall: wall0 + int64(n)}, Cause: command.Cause{Kind: command.CauseRequest, API: "test"}})
			data, err := EncodeCommand(c)
			if err != nil {
				t.Fatal(err)
			}
			plainErr := plain.applyEncoded(data)
			busyErr := busy.applyEncoded(data)
			if (plainErr == nil) != (busyErr == nil) {
				t.Fatalf("after these commands:\n%s%s\nreturned %v without ephemeral data, %v with it", printSteps(steps[:n]), data, plainErr, busyErr)
			}
			if got, want := durableText(t, busy.store), durableText(t, plain.store); got != want {
				t.Fatalf("after these commands:\n%sthe durable state is\n%s\nwant\n%s", printSteps(steps[:n+1]), got, want)
			}
		}
	})
}

// durable returns the durable command of a step.
func (s step) durable(m Meta) Command {
	switch s.Do {
	case "register":
		return &Register{Meta: m, Service: s.service(), Owner: durableOwner, Instance: s.instance(), Kind: s.Kind, TakeHealth: true}
	case "deregister":
		return &Deregister{Meta: m, Service: s.service(), Owner: durableOwner, Instance: s.key()}
	case "override":
		return &ChangeOverride{Meta: m, Service: s.service(), Entries: []OverrideChange{{Target: s.key(), Set: s.override()}}}
	case "drop-override":
		return &DropOverride{Meta: m, Service: s.service(), Target: s.key()}
	case "create":
		return &CreateService{Meta: m, Service: s.service(), Info: ServiceInfo{Kind: s.Kind}}
	case "update":
		return &ChangeService{Meta: m, Service: s.service(), Change: ServiceChange{Kind: s.Kind, ProtectThreshold: new(float32(s.Weight))}}
	case "delete":
		return &DeleteService{Meta: m, Service: s.service(), IfEmpty: s.Flag}
	case "cluster":
		return &ChangeCluster{Meta: m, Service: s.service(), Cluster: s.key().Cluster, Change: ClusterChange{CheckPort: new(int32(s.Port + 1))}}
	default:
		return &SetSwitch{Meta: m, Entry: "healthCheckTimes", Value: "2"}
	}
}

func (p *pair) applyEncoded(data []byte) error {
	c, err := DecodeCommand(data)
	if err != nil {
		p.t.Fatal(err)
	}
	Restamp(c, p.now)
	_, err = p.store.Apply(c)
	return err
}

// ephemeralStep applies a change that is not part of the durable log.
func (p *pair) ephemeralStep(s step) {
	m := Meta{At: p.now, Cause: command.Cause{Kind: command.CauseRequest, API: "test"}}
	var c Command
	switch s.Do {
	case "pass":
		p.now.Lease += s.Pass
		p.now.Wall += s.Pass.Milliseconds()
		p.store.Expire(p.now)
		return
	case "register":
		c = &Register{Meta: m, Service: s.service(), Owner: s.owner(), Instance: s.instance(), Kind: s.Kind}
	case "deregister":
		c = &Deregister{Meta: m, Service: s.service(), Owner: s.owner(), Instance: s.key()}
	case "beat":
		p.store.Beat(&Beat{Meta: m, Service: s.service(), Instance: s.key()})
		return
	case "open":
		p.store.OpenClient(s.client())
		return
	case "close":
		c = &CloseClient{Meta: m, Client: s.client()}
	case "subscribe":
		c = &Subscribe{Meta: m, Subscriber: s.subscriber()}
	default:
		c = &SetSwitch{Meta: m, Entry: "clientBeatInterval", Value: "7000", Local: true}
	}
	_, _ = p.store.Apply(c) // a rejected command changes nothing
}

func durableText(t *rapid.T, s *Store) string {
	var b bytes.Buffer
	if err := s.Durable()(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
