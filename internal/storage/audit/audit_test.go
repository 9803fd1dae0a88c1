package audit

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

type fixedClock struct{ now command.Instant }

func (c *fixedClock) Now() command.Instant { return c.now }

// open opens r, and returns the notes that it records from then on.
func open(r *Recorder) *[]history.Note {
	var notes []history.Note
	r.Open(func(n history.Note) { notes = append(notes, n) })
	return &notes
}

func TestEventsBeforeOpenAreDropped(t *testing.T) {
	r := New(&fixedClock{})
	r.AccessRefused(command.Cause{}, "", phrase.Plain("early"))
	notes := open(r)
	r.AccessRefused(command.Cause{}, "", phrase.Plain("late"))
	if len(*notes) != 1 || (*notes)[0].Detail != "late" {
		t.Errorf("got %+v, want only the late refusal", *notes)
	}
}

func TestFetchesAreLimited(t *testing.T) {
	clock := &fixedClock{}
	r := New(clock)
	notes := open(r)
	fetch := func(times int) {
		for range times {
			r.ConfigFetched(configs.Fetch{Address: "10.0.0.1"})
		}
	}
	fetch(fetchBurst + 5)
	clock.now.Lease += 2 * fetchInterval
	fetch(3)
	if len(*notes) != fetchBurst+2 || r.UnrecordedFetches() != 6 {
		t.Errorf("%d recorded and %d unrecorded, want %d and 6", len(*notes), r.UnrecordedFetches(), fetchBurst+2)
	}
}

func TestLargeWriteNamesWhatIsLeftOut(t *testing.T) {
	r := New(&fixedClock{})
	notes := open(r)
	r.ConfigsChanged(make([]catalog.Event, maxChangeNotes+7))
	if last := (*notes)[len(*notes)-1].Detail; len(*notes) != maxChangeNotes || !strings.Contains(last, "7 more versions") {
		t.Errorf("got %d notes, the last %q", len(*notes), last)
	}
}
