package catalog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// CommandPrefix begins the names of the catalog's commands.
const CommandPrefix = "config/"

// The names of a [Write] in the log.
const (
	writeName = "config/write-4"
	// format8Write has Format8 set, and format8SetBack has SetBack set too.
	format8Write   = "config/write-2"
	format8SetBack = "config/write-3"
)

// The names of the commands that delete old data.
const (
	// AgeRevisionsName is the name of [AgeRevisions].
	AgeRevisionsName = "config/age-revisions-2"
	// StrictPrune is the name of a [Prune] that has Strict set.
	StrictPrune = "config/prune-3"
	// firstOfPrune is the name of a [Prune] that also has FirstOf set, unless it has Format8.
	firstOfPrune = "config/prune-4"
)

// The names of the commands that have Legacy set.
const (
	legacyWrite        = "config/write"
	legacyPrune        = "config/prune"
	legacyAgeRevisions = "config/age-revisions"
)

// Command is a [*Write], [*Part], [*Commit], [*Discard], [*Prune], [*AgeRevisions], [*Erase], [*Seal], [*EndBases] or [*Convert].
type Command interface{ isCommand() }

func (*Write) isCommand()        {}
func (*Part) isCommand()         {}
func (*Commit) isCommand()       {}
func (*Discard) isCommand()      {}
func (*Prune) isCommand()        {}
func (*AgeRevisions) isCommand() {}
func (*Erase) isCommand()        {}
func (*Seal) isCommand()         {}
func (*Convert) isCommand()      {}

func logCommands() command.Table[Command] {
	return command.Table[Command]{
		{Name: writeName, Type: (*Write)(nil)},
		{Name: format8Write, Type: (*Write)(nil)},
		{Name: legacyWrite, Type: (*Write)(nil)},
		{Name: format8SetBack, Type: (*Write)(nil)},
		{Name: "config/part", Type: (*Part)(nil)},
		{Name: "config/commit", Type: (*Commit)(nil)},
		{Name: "config/discard", Type: (*Discard)(nil)},
		{Name: "config/prune-2", Type: (*Prune)(nil)},
		{Name: legacyPrune, Type: (*Prune)(nil)},
		{Name: StrictPrune, Type: (*Prune)(nil)},
		{Name: firstOfPrune, Type: (*Prune)(nil)},
		{Name: AgeRevisionsName, Type: (*AgeRevisions)(nil)},
		{Name: legacyAgeRevisions, Type: (*AgeRevisions)(nil)},
		{Name: EraseName, Type: (*Erase)(nil)},
		{Name: EndBasesName, Type: (*EndBases)(nil)},
		{Name: SealName, Type: (*Seal)(nil)},
		{Name: ConvertName, Type: (*Convert)(nil)},
	}
}

// CommandNames returns the names of the commands that this version can apply.
func CommandNames() []string { return logCommands().Names() }

// Part stages a piece of an encoded [Write] that is too large for one entry of the log.
type Part struct {
	// Upload identifies the write, and Index counts its parts from 0.
	Upload string `json:"upload"`
	Index  int    `json:"index"`
	// MaxStaged limits the size of all staged parts, in bytes.
	MaxStaged int64  `json:"maxStaged"`
	Data      []byte `json:"-"`
}

// Commit applies the write that was staged in Parts parts, and drops them.
type Commit struct {
	Upload string `json:"upload"`
	Parts  int    `json:"parts"`
}

// Discard drops the parts of a write that was abandoned.
type Discard struct {
	Upload string `json:"upload"`
}

// header is the first line of an encoded command.
type header[Body any] struct {
	Name string `json:"op"`
	Body Body   `json:"body"`
	// Sizes are the lengths of the byte strings that follow the line.
	Sizes []int `json:"sizes,omitempty"`
}

// Encode returns the form of a command in the log: a line of JSON, and then the contents of a
// write or the data of a part. These are not escaped, so that applying 10 MiB holds up other
// commands only briefly.
func Encode(c Command) ([]byte, error) {
	h := header[Command]{Name: logCommands().NameOf(c), Body: c}
	var contents []*string
	switch c := c.(type) {
	case *Write:
		contents = contentsOf(nil, c.Changes)
		switch {
		case c.Legacy:
			h.Name = legacyWrite
		case c.Format8 && c.SetBack:
			h.Name = format8SetBack
		case c.Format8:
			h.Name = format8Write
		}
	case *Prune:
		switch {
		case c.Legacy:
			h.Name = legacyPrune
		case c.Strict && c.FirstOf != "" && !c.Format8:
			h.Name = firstOfPrune
		case c.Strict:
			h.Name = StrictPrune
		}
	case *AgeRevisions:
		if c.Legacy {
			h.Name = legacyAgeRevisions
		}
	case *Part:
		contents = []*string{new(string(c.Data))}
	}
	size := 1
	for _, s := range contents {
		h.Sizes = append(h.Sizes, len(*s))
		size += len(*s)
	}
	data, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", h.Name, err)
	}
	data = append(slices.Grow(data, size), '\n')
	for _, s := range contents {
		data = append(data, *s...)
	}
	return data, nil
}

func contentsOf(list []*string, changes []Change) []*string {
	for i := range changes {
		list = contentsOf(append(list, &changes[i].Content), changes[i].Past)
	}
	return list
}

// decode reads the output of [Encode], which is given in pieces. The result shares no memory
// with them.
func decode(pieces ...[]byte) (Command, error) {
	r := pieceReader(slices.Clone(pieces))
	line, ok := r.line()
	if !ok {
		return nil, errors.New("the command header is truncated")
	}
	left := 0
	for _, piece := range r {
		left += len(piece)
	}
	name := command.Name(line)
	c, sizes, err := decodeHeader(name, line)
	if err != nil {
		return nil, err
	}
	var contents []*string
	switch c := c.(type) {
	case *Write:
		if err := checkActions(c.Changes, false); err != nil {
			return nil, err
		}
		c.Legacy = name == legacyWrite
		c.Format8 = name != writeName
		if c.Format8 {
			c.SetBack = name == format8SetBack
		}
		contents = contentsOf(nil, c.Changes)
	case *Prune:
		c.Legacy = name == legacyPrune
		c.Strict = name == StrictPrune || name == firstOfPrune
	case *AgeRevisions:
		c.Legacy = name == legacyAgeRevisions
	case *Part:
		c.Data = slices.Concat(r...)
		return c, nil
	}
	if len(contents) != len(sizes) {
		return nil, fmt.Errorf("the header lists %d content sizes, but the command has %d contents", len(sizes), len(contents))
	}
	for i, size := range sizes {
		left -= size
		if size < 0 || left < 0 {
			return nil, errors.New("the content of a configuration is truncated")
		}
		*contents[i] = r.text(size)
	}
	return c, nil
}

// decodeHeader reads the first line of the command with a name. It returns the command without its
// contents, and their sizes.
func decodeHeader(name string, line []byte) (Command, []int, error) {
	c := logCommands().New(name)
	if c == nil {
		return nil, nil, fmt.Errorf("unknown command %.64q", name)
	}
	h := header[any]{Body: c}
	err := json.Unmarshal(line, &h)
	return c, h.Sizes, err
}

// pieceReader has the bytes that are not read yet.
type pieceReader [][]byte

// line reads up to the next line break, and reports whether there is one.
func (r *pieceReader) line() (line []byte, ok bool) {
	for i, piece := range *r {
		if end, rest, found := bytes.Cut(piece, []byte("\n")); found {
			line = end
			if i > 0 {
				line = slices.Concat(append((*r)[:i:i], end)...)
			}
			*r = (*r)[i:]
			(*r)[0] = rest
			return line, true
		}
	}
	return nil, false
}

// text reads size bytes, which r must have, into a string with one allocation.
func (r *pieceReader) text(size int) string {
	var s strings.Builder
	s.Grow(size)
	for s.Len() < size {
		piece := &(*r)[0]
		n := min(size-s.Len(), len(*piece))
		s.Write((*piece)[:n])
		*piece = (*piece)[n:]
		if len(*piece) == 0 {
			*r = (*r)[1:]
		}
	}
	return s.String()
}

func checkActions(changes []Change, past bool) error {
	for i := range changes {
		c := &changes[i]
		if c.Action != Publish && c.Action != Delete && (past || c.Action != Rollback && c.Action != Promote) {
			return fmt.Errorf("unknown action %.64q", c.Action)
		}
		if err := checkActions(c.Past, true); err != nil {
			return err
		}
	}
	return nil
}

// Applied is the result of a command.
type Applied struct {
	// Outcomes has an entry for each change of a write, and Events one for each new version.
	Outcomes []Outcome
	Events   []Event
	// Erased has an entry for each version that an [Erase] has changed, with the author and message of that command.
	Erased []Event
	// Purges is true if earlier states and commands must leave the files; see [Erase].
	Purges bool
	// Err says why the command was refused. Then no configuration has changed.
	Err error
	// Unreadable is set if Err says that this version cannot decode the command.
	Unreadable bool
}

// Apply executes an encoded command. It does not keep data. Only one goroutine at a time may
// call Apply or install a snapshot.
func (c *Catalog) Apply(data []byte) Applied { return c.apply(data) }

func (c *Catalog) apply(pieces ...[]byte) Applied {
	cmd, err := decode(pieces...)
	if err != nil {
		return Applied{Err: fmt.Errorf("decode a command for configurations: %w", err), Unreadable: true}
	}
	switch cmd := cmd.(type) {
	case *Write:
		return c.write(cmd)
	case *Part:
		return Applied{Err: c.stage(cmd)}
	case *Commit:
		parts := c.takeParts(cmd.Upload)
		if len(parts) == 0 || len(parts) != cmd.Parts {
			return Applied{Err: partsMissing()}
		}
		return c.apply(parts...)
	case *Discard:
		c.takeParts(cmd.Upload)
	case *Prune:
		return c.prune(cmd)
	case *AgeRevisions:
		return c.ageRevisions(cmd)
	case *Erase:
		return c.erase(cmd)
	case *EndBases:
		c.EndBases(cmd)
	case *Seal:
		return c.seal(cmd)
	case *Convert:
		c.convert()
	}
	return Applied{}
}

func partsMissing() error {
	return command.Refuse(command.Unavailable, "", "", "the change was interrupted while it was being stored, and has no effect; try again")
}

func (c *Catalog) stage(p *Part) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	parts := c.uploads[p.Upload]
	if p.Index != len(parts) {
		return partsMissing()
	}
	staged := int64(len(p.Data))
	for _, parts := range c.uploads {
		for _, part := range parts {
			staged += int64(len(part))
		}
	}
	if staged > p.MaxStaged {
		delete(c.uploads, p.Upload)
		return command.Refuse(command.Unavailable, "", "", "too many large changes are being stored at once; try again")
	}
	c.lastID = max(c.lastID, usedWithoutKeys)
	c.uploads[p.Upload] = append(parts, p.Data)
	return nil
}

func (c *Catalog) takeParts(upload string) [][]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	parts := c.uploads[upload]
	delete(c.uploads, upload)
	return parts
}

// Uploads returns the number of parts of each staged write.
func (c *Catalog) Uploads() map[string]int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	counts := make(map[string]int, len(c.uploads))
	for upload, parts := range c.uploads {
		counts[upload] = len(parts)
	}
	return counts
}
