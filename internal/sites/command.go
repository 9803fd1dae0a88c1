package sites

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// CommandPrefix begins the names of the commands of sites.
const CommandPrefix = "site/"

// ChangeCommand is the name of the first command that changes a site. A member that knows it also knows
// the permission to follow.
const ChangeCommand = "site/change"

// updateCommand has replaced [ChangeCommand].
const updateCommand = "site/update"

// convertingCommand is the name of a [convertingChange].
const convertingCommand = "site/update-2"

// partSize is the size of the parts of a large copy. It is half of what an entry of the log may have.
const partSize = 256 << 10

// change replaces the record of the site, and applies the data of a copy. That data is the staged
// parts and the payload of the command: a [catalog.CopiedKey] on each line, after a first line with
// the [extras].
type change struct {
	// IfStamp is the stamp of the record on which the change rests. With another one it is refused.
	IfStamp string  `json:"ifStamp"`
	Next    *record `json:"next"`
	// At is the time of the proposer in milliseconds, and Limits are its settings.
	At     int64          `json:"at"`
	Limits catalog.Limits `json:"limits,omitzero"`
	Upload string         `json:"upload,omitempty"`
	Parts  int            `json:"parts,omitempty"`
	// KeepOwn keeps the configurations that are no copies at this site; see [catalog.Config.Own].
	KeepOwn bool `json:"keepOwn,omitempty"`
	// SetBack is [catalog.Copy.SetBack]. It is false in entries of earlier releases.
	SetBack bool `json:"setBack,omitempty"`

	converts bool // set while a [convertingChange] is applied
}

// legacyChange is a [change] in logs of v0.3.0. It has a record with fewer fields and no KeepOwn,
// and stores accounts with [auth.Directory.FollowLegacy].
type legacyChange change

// convertingChange is a [change] whose keys may be in data format 9, which members of v1.4 cannot read; see [catalog.Copy.Converts].
type convertingChange change

// part stages its payload for a [change]. There is one upload at a time: a first part replaces any
// other, and every change ends it.
type part struct {
	Upload string `json:"upload"`
	Index  int    `json:"index"`
}

// extras is the data of a copy besides configurations. Fields that are nil have not changed.
type extras struct {
	Namespaces *[]registry.Namespace `json:"namespaces,omitempty"`
	Accounts   *auth.Shared          `json:"accounts,omitempty"`
	// SealingKeys are added to those of the site. Only a site with [Request.Converted] gets them, so no member of v1.4 ignores them.
	SealingKeys []sealed.Key `json:"sealingKeys,omitempty"`
}

func logCommands() command.Table[any] {
	return command.Table[any]{
		{Name: ChangeCommand, Type: (*legacyChange)(nil)},
		{Name: updateCommand, Type: (*change)(nil)},
		{Name: convertingCommand, Type: (*convertingChange)(nil)},
		{Name: "site/part", Type: (*part)(nil)},
	}
}

// CommandNames returns the names of the commands that this version can apply.
func CommandNames() []string { return logCommands().Names() }

// header is the first line of an encoded command. The payload follows.
type header struct {
	Name string `json:"op"`
	Body any    `json:"body"`
}

func encode(cmd any, payload []byte) ([]byte, error) {
	line, err := json.Marshal(header{Name: logCommands().NameOf(cmd), Body: cmd})
	if err != nil {
		return nil, fmt.Errorf("encode a command for sites: %w", err)
	}
	return bytes.Join([][]byte{line, payload}, []byte("\n")), nil
}

// decode reads the output of encode. The payload shares memory with data.
func decode(data []byte) (cmd any, payload []byte, err error) {
	line, payload, _ := bytes.Cut(data, []byte("\n"))
	name := command.Name(line)
	cmd = logCommands().New(name)
	if cmd == nil {
		return nil, nil, fmt.Errorf("unknown command %.64q", name)
	}
	if err := json.Unmarshal(line, &header{Body: cmd}); err != nil {
		return nil, nil, err
	}
	var c *change
	switch cmd := cmd.(type) {
	case *change:
		c = cmd
	case *legacyChange:
		c = (*change)(cmd)
	case *convertingChange:
		c = (*change)(cmd)
	}
	if c != nil && c.Next == nil {
		return nil, nil, errors.New("the log entry does not contain the new site state")
	}
	return cmd, payload, nil
}

// bundle collects the data of a copy in parts. The zero value is a change without data.
type bundle struct {
	parts [][]byte
	keys  int
	// keepOwn is for [change.KeepOwn].
	keepOwn bool
	// converted is true if a key is [catalog.CopiedKey.Converted].
	converted bool
}

// newBundle returns a bundle without keys.
func newBundle(e extras) *bundle {
	b := &bundle{}
	_ = json.NewEncoder(b).Encode(e) // the types of a copy always encode, and Write does not fail
	return b
}

// add appends a key.
func (b *bundle) add(k *catalog.CopiedKey) {
	_ = k.Encode(b) // see newBundle
	b.keys++
	b.converted = b.converted || k.Converted
}

func (b *bundle) size() (n int64) {
	for _, p := range b.parts {
		n += int64(len(p))
	}
	return n
}

// Write implements [io.Writer].
func (b *bundle) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if len(b.parts) == 0 {
			b.parts = append(b.parts, nil)
		} else if len(b.parts[len(b.parts)-1]) == partSize {
			b.parts = append(b.parts, make([]byte, 0, partSize))
		}
		last := &b.parts[len(b.parts)-1]
		n := min(len(rest), partSize-len(*last))
		*last = append(*last, rest[:n]...)
		rest = rest[n:]
	}
	return len(p), nil
}

// readBundle decodes the parts of a bundle. It drops each part when it has read it.
func readBundle(parts []io.Reader) (e extras, keys []*catalog.CopiedKey, err error) {
	decoder := json.NewDecoder(io.MultiReader(parts...))
	if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
		return e, nil, nil
	} else if err != nil {
		return e, nil, err
	}
	for {
		key := new(catalog.CopiedKey)
		if err := decoder.Decode(key); errors.Is(err, io.EOF) {
			return e, keys, nil
		} else if err != nil {
			return e, nil, err
		}
		keys = append(keys, key)
	}
}
