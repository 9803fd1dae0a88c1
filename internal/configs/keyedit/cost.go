package keyedit

import (
	"context"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// escapeFactor is how much longer a text usually gets at most when it is written: é becomes \u00E9.
const escapeFactor = 3

// Memory returns the most memory that [Content.Read] needs.
func (c Content) Memory() int64 { return syntax.KeysCost(c.Type, c.DataID, c.Text).Memory }

// size returns about the most bytes that an edit writes, without indentation.
func (e Edit) size() int {
	size := escapeFactor * (len(e.Key) + len(e.Value))
	if e.IsSealed {
		const head = 1 << 10 // it has the name of the configuration
		size += size/3 + head
	}
	return size
}

// Size returns about the greatest length of target after the edits.
func (b *Batch) Size(target Content) int64 {
	size := len(target.Text) + len(b.Source.Text)
	for _, e := range b.Edits {
		size += e.size()
	}
	return int64(size)
}

// IsLong reports whether the edits may take more than about a second. See [budget.BeginLong].
func (b *Batch) IsLong(target Content) bool {
	const parsedInSecond = 200 << 20 // in the measure of [syntax.Memory]
	items := syntax.Items(target.Text) + syntax.Items(b.Source.Text)
	for _, e := range b.Edits {
		items += syntax.Items(e.Value)
	}
	return len(b.Edits) > 1 && int64(len(b.Edits))*syntax.Memory(items, int(b.Size(target))) > parsedInSecond
}

// Outcome is a [Result] with only the text of the file, because the parsed file is many times larger.
type Outcome struct {
	Text       string
	Changed    []Edit
	LeftBehind []string
	BelowList  []*Error
}

// Compute is [Batch.Apply] for a server. It waits for its turn in the budget of the request, and gives that turn up
// between edits if others wait. Its errors include those of [budget.Compute].
func (b *Batch) Compute(ctx context.Context, target Content) (outcome Outcome, err error) {
	var ofSource int64
	if b.Source != (Content{}) {
		ofSource = b.Source.Memory()
	}
	ofResult := target.Memory() + ofSource + 2*syntax.Memory(1, len("\r\n")) // the last line may lack its end
	for _, e := range b.Edits {
		const deepest, indent = 64, 8 // more levels cannot be added, and wider steps are not seen
		levels := min(1+strings.Count(e.Key, ".")+strings.Count(e.Key, "["), deepest)
		size := e.size() + levels*levels*indent
		ofResult += 2 * syntax.Memory(levels+syntax.Items(e.Key+e.Value), size) // once for the parser, and once for the keys
	}
	checkGrowth := func(file *syntax.File) error {
		after := target
		after.Text = file.Content()
		if after.Memory() > ofResult {
			return phrase.New("keys-grow", "the edits make the content grow too much for one request; send fewer at a time", "这些修改使内容增长过多，请分几次提交")
		}
		return nil
	}
	// An edit holds the file before it and the file after it.
	err = budget.Compute(ctx, budget.Cost{Memory: 2*ofResult + ofSource, Input: b.Size(target) * int64(len(b.Edits))}, func() error {
		result, err := b.apply(ctx, target, checkGrowth)
		if err == nil {
			outcome = Outcome{result.File.Content(), result.Changed, result.LeftBehind, result.BelowList}
		}
		return err
	})
	return outcome, err
}
