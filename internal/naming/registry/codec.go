package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// ChangeInstancesName is the name of [ChangeInstances] in the log.
const ChangeInstancesName = "change-instances"

// FinalDeregisterName is the name in the log of a [Deregister] that ends the override.
const FinalDeregisterName = "deregister-and-reset"

// finalDeregister is the type under which logCommands has that name.
type finalDeregister struct{ Deregister }

// logCommands has the commands that a log can contain.
var logCommands = command.Table[Command]{
	{"register", &Register{}},
	{"deregister", &Deregister{}},
	{FinalDeregisterName, &finalDeregister{}},
	{"set-override", &SetOverride{}},
	{"change-override", &ChangeOverride{}},
	{"drop-override", &DropOverride{}},
	{ChangeInstancesName, &ChangeInstances{}},
	{TakeOutName, &TakeOut{}},
	{MarkNetworkName, &markNetwork{}},
	{"end-drains", &EndDrains{}},
	{"create-service", &CreateService{}},
	{"update-service", &UpdateService{}},
	{"change-service", &ChangeService{}},
	{"delete-service", &DeleteService{}},
	{"change-cluster", &ChangeCluster{}},
	{"set-cluster", &SetCluster{}},
	{"create-namespace", &CreateNamespace{}},
	{"update-namespace", &UpdateNamespace{}},
	{"delete-namespace", &DeleteNamespace{}},
	{"set-switch", &SetSwitch{}},
	{SetGenerationName, &SetGeneration{}},
	// Only the log of a cluster has the rest, which concern ephemeral instances.
	{"set-health", &SetHealth{}},
	{"lapse", &ExpireLease{}},
	{"clean-service", &CleanService{}},
	{"detach-client", &DetachClient{}},
	{"close-client", &CloseClient{}},
	{"lose-home", &MemberLost{}},
}

// CommandNames returns the names of all commands that [DecodeCommand] knows.
func CommandNames() []string { return append(logCommands.Names(), EntriesName, DatedName) }

// CommandName returns the name of an encoded command, or "" if data is none.
func CommandName(data []byte) string {
	switch {
	case len(data) > 0 && data[0] == datePrefix:
		return DatedName
	case len(data) > 0 && data[0] == entriesPrefix:
		return EntriesName
	case len(data) > 0 && data[0] == compactRegister:
		return "register"
	case len(data) > 0 && data[0] == compactDeregister:
		return "deregister"
	case len(data) > 0 && (data[0] == compactFinalDeregister || data[0] == compactKeepingDeregister):
		return FinalDeregisterName
	}
	rest, ok := bytes.CutPrefix(data, []byte(beforeName))
	if !ok {
		return ""
	}
	name, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(name)
}

// envelope is the stored form of a durable command. The name comes first, so that it can
// be read without the body.
type envelope struct {
	Name string  `json:"op"`
	Body Command `json:"body"`
}

// The texts around the name in an envelope.
const (
	beforeName = `{"op":"`
	behindName = `","body":`
)

// EncodeCommand returns the stored form of a durable command: one JSON object, after the prefixes of [DatedName] and
// [EntriesName]. It fails for local commands.
func EncodeCommand(c Command) ([]byte, error) {
	prefix := appendPrefix(nil, c)
	if d, ok := c.(*Deregister); ok && d.EndsOverride {
		c = &finalDeregister{*d}
	}
	if t, ok := c.(*TakeOut); ok && t.SetMark != nil && t.SetMark.IsNetwork() {
		c = &markNetwork{*t}
	}
	name := logCommands.NameOf(c)
	if name == "" {
		return nil, fmt.Errorf("encode command: %T is not durable", c)
	}
	data, err := json.Marshal(envelope{Name: name, Body: c})
	if err != nil {
		return nil, fmt.Errorf("encode command %s: %w", name, err)
	}
	return slices.Insert(data, 0, prefix...), nil
}

// DecodeCommand decodes the results of [EncodeCommand] and [EncodeReplicated], including those
// of earlier versions.
func DecodeCommand(data []byte) (Command, error) {
	date, deregisterScope, data, err := cutDate(data)
	if err != nil {
		return nil, err
	}
	data, withEntries := bytes.CutPrefix(data, []byte{entriesPrefix})
	c, err := decodeCommand(data)
	if err != nil {
		return nil, err
	}
	if m := metaOf(c); m != nil {
		m.Date = date
		m.withoutEntries = !withEntries && concernsEntries(c)
	}
	if d, ok := c.(*Deregister); ok {
		d.Farewell = deregisterScope
	}
	return c, nil
}

// appendPrefix appends what precedes the encoding of a command.
func appendPrefix(b []byte, c Command) []byte {
	b = appendDate(b, c)
	if concernsEntries(c) {
		return append(b, entriesPrefix)
	}
	return b
}

func decodeCommand(data []byte) (Command, error) {
	if c, ok, err := decodeCompact(data); ok {
		return c, err
	}
	rest, begins := bytes.CutPrefix(data, []byte(beforeName))
	name, rest, named := bytes.Cut(rest, []byte(behindName))
	body, ends := bytes.CutSuffix(rest, []byte("}"))
	if !begins || !named || !ends {
		return nil, errors.New("decode command: the data is not a valid command")
	}
	c := logCommands.New(string(name))
	if c == nil {
		return nil, fmt.Errorf("decode command: unknown command %q. A newer version of Rollcall wrote the command, so start that version with this data", name)
	}
	if err := json.Unmarshal(body, c); err != nil {
		return nil, fmt.Errorf("decode command %s: %w", name, err)
	}
	if final, ok := c.(*finalDeregister); ok {
		final.EndsOverride = true
		return &final.Deregister, nil
	}
	if network, ok := c.(*markNetwork); ok {
		return &network.TakeOut, nil
	}
	return c, nil
}

// Restamp sets the lease-clock time of a durable command to now, because the lease clock
// starts at 0 with each start of the server. The wall-clock time stays.
func Restamp(c Command, now command.Instant) {
	if m := metaOf(c); m != nil {
		m.At.Lease = now.Lease
	}
}

// LimitTime adjusts the time of a command to now, the time of the cluster. The member may not have known that time when
// it accepted the command. Afterwards the wall time is at most that of now, and the revision time is as far ahead of
// the wall time as it is in now.
func LimitTime(c Command, now command.Instant) {
	if m := metaOf(c); m != nil {
		m.At.Wall = min(m.At.Wall, now.Wall)
		m.At.Ahead = now.Ahead
	}
}

// metaOf returns the time and cause of a durable command.
func metaOf(c Command) *Meta {
	if s, ok := c.(interface{ stamp() *Meta }); ok {
		return s.stamp()
	}
	return nil
}

func (m *Meta) stamp() *Meta { return m }
