package activesettings

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// The record also has the line of backups: their ID, and the doubts about it. Package backups owns its content.

// storedLine is one revision of the line.
type storedLine struct {
	Revision uint64          `json:"revision"`
	Data     json.RawMessage `json:"data"`
}

// Doubts are the questions about the data and its backups that only an operator can answer. The methods may block until their context ends.
type Doubts interface {
	// Doubt describes them, or returns "" if there are none. accept ends them in favour of the present
	// state, and returns the new ID of the backups. found has the objections to that.
	Doubt(ctx context.Context) (description string, found []confirm.Objection, accept func(context.Context, command.Cause) (id string, err error))
	// AwaitsPlain reports whether backups fail because unencrypted ones would follow encrypted ones.
	AwaitsPlain(ctx context.Context) bool
}

// noDoubts implements [Doubts] for a keeper without backups.
type noDoubts struct{}

func (noDoubts) Doubt(context.Context) (string, []confirm.Objection, func(context.Context, command.Cause) (string, error)) {
	return "", nil, nil
}

func (noDoubts) AwaitsPlain(context.Context) bool { return false }

// ConfirmAlso makes [Keeper.Apply] show and end doubts. Call it before the server runs.
func (k *Keeper) ConfirmAlso(doubts Doubts) { k.doubts = doubts }

// Line returns what [Keeper.ReplaceLine] has stored, or zero values.
func (s *State) Line() (revision uint64, data []byte) {
	line := s.record.Load().Line
	return line.Revision, line.Data
}

func (s *State) replaceLine(c *replacement) error {
	r := *s.record.Load()
	if r.Revision == 0 || c.Line.Revision != r.Line.Revision+1 {
		return errConflict
	}
	r.Line = c.Line
	s.install(&r)
	s.local.Noted(c.At, c.Cause, phrase.Plain(c.Note))
	return nil
}

// ReplaceLine stores data, which is JSON, as the line that follows the one with a revision. The history gets note.
func (k *Keeper) ReplaceLine(ctx context.Context, revision uint64, data []byte, cause command.Cause, note string) error {
	c := replacement{Name: commandLine, Line: storedLine{Revision: revision + 1, Data: data}, At: k.deps.Now(), Cause: cause, Note: note}
	encoded, err := json.Marshal(c)
	if err != nil {
		return err
	}
	_, err = k.deps.Log.Propose(ctx, encoded)
	if errors.Is(err, errConflict) {
		return command.Refuse(command.Unavailable, "", "", "%v", err)
	}
	return err
}
