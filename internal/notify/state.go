package notify

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// CommandPrefix begins the names of the commands of this package.
const CommandPrefix = "notify/"

// commandProgress is the name of the only command. Its body is an [update].
const commandProgress = CommandPrefix + "progress"

// CommandNames returns the names of the commands that this version can apply.
func CommandNames() []string { return []string{commandProgress} }

// fromNow is the position of a target that has not begun to follow the configurations.
const fromNow = -1

// progress says what one target has been told.
type progress struct {
	// Position is the ID up to which the versions of configurations are done, or [fromNow].
	Position int64 `json:"position"`
	// Dropped counts the messages that will never be sent. The next message reports them.
	Dropped int `json:"dropped,omitempty"`
	// Problems has the problems whose end the target has not been told, by ID.
	Problems map[string]record `json:"problems,omitempty"`
}

func newProgress() *progress { return &progress{Position: fromNow, Problems: map[string]record{}} }

func (p *progress) clone() *progress {
	c := *p
	c.Problems = map[string]record{}
	maps.Copy(c.Problems, p.Problems)
	return &c
}

// record is what is kept of a problem, for the message about its end.
type record struct {
	Kind     string           `json:"kind"`
	Subject  string           `json:"subject"`
	Severity problem.Severity `json:"severity"`
	Since    int64            `json:"since"`
	Summary  problem.Text     `json:"summary"`
	Service  *problem.Service `json:"service,omitempty"`
	Config   *problem.Config  `json:"config,omitempty"`
	// Application, Incident and AppSummary are missing in the records of earlier versions.
	Application string       `json:"application,omitempty"`
	Incident    string       `json:"incident,omitempty"`
	AppSummary  problem.Text `json:"appSummary,omitzero"`
	// Sent is true if the target knows that the problem has opened.
	Sent bool `json:"sent,omitempty"`
	// Ended is when the problem was first missed, or 0. End says why.
	Ended int64       `json:"ended,omitempty"`
	End   problem.End `json:"end,omitzero"`
	// seen is true if this member has seen the problem open. It is not in the log.
	seen bool
	// processes and downTime are those of the problem when this member last saw it. They are not in the log.
	processes int
	downTime  time.Duration
	// earlierDownTime is the part of downTime from outages whose end was still waiting when the next one began.
	earlierDownTime time.Duration
	// due is when this member has to send the problem, because it is new or has become more severe. It
	// is zero otherwise, and not in the log.
	due time.Time
}

func recordOf(p *problem.Problem) record {
	return record{
		Kind: p.Kind, Subject: p.Subject, Severity: p.Severity, Since: p.Since.UnixMilli(), Summary: p.Summary, Service: p.Service, Config: p.Config,
		Application: p.Application, Incident: p.Incident, AppSummary: p.AppSummary, processes: p.Processes, downTime: p.DownTime,
	}
}

// problem returns what is known of the problem.
func (r *record) problem() *problem.Problem {
	return &problem.Problem{
		Kind: r.Kind, Subject: r.Subject, Severity: r.Severity, Since: time.UnixMilli(r.Since), Summary: r.Summary, Service: r.Service, Config: r.Config,
		Application: r.Application, Incident: r.Incident, AppSummary: r.AppSummary, Processes: r.processes, DownTime: r.downTime,
	}
}

// update changes the progress of a target. Applying it twice does no harm.
type update struct {
	Target string `json:"target"`
	// Remove forgets the target. The other fields are then empty.
	Remove   bool              `json:"remove,omitempty"`
	Position int64             `json:"position"`
	Dropped  int               `json:"dropped,omitempty"`
	Set      map[string]record `json:"set,omitempty"`
	Delete   []string          `json:"delete,omitempty"`
}

// maxUpdateRecords keeps an update far below the size of an entry of the log.
const maxUpdateRecords = 200

// nextUpdate returns an update that brings saved closer to p, or nil if they are equal.
func (p *progress) nextUpdate(target string, saved *progress) *update {
	u := &update{Target: target, Position: p.Position, Dropped: p.Dropped, Set: map[string]record{}}
	for id, r := range p.Problems {
		old, known := saved.Problems[id]
		differs := old.Since != r.Since || old.Severity != r.Severity || old.Sent != r.Sent || old.Ended != r.Ended || old.End != r.End
		if (!known || differs) && len(u.Set) < maxUpdateRecords {
			u.Set[id] = r
		}
	}
	for id := range saved.Problems {
		if _, kept := p.Problems[id]; !kept && len(u.Delete) < maxUpdateRecords {
			u.Delete = append(u.Delete, id)
		}
	}
	if len(u.Set)+len(u.Delete) == 0 && p.Position == saved.Position && p.Dropped == saved.Dropped {
		return nil
	}
	return u
}

func (p *progress) apply(u *update) {
	p.Position = u.Position
	p.Dropped = u.Dropped
	maps.Copy(p.Problems, u.Set)
	for _, id := range u.Delete {
		delete(p.Problems, id)
	}
}

// encodedUpdate is the form of an update in the log.
type encodedUpdate struct {
	Name string `json:"op"`
	Body update `json:"body"`
}

func (u *update) encode() []byte {
	data, _ := json.Marshal(encodedUpdate{Name: commandProgress, Body: *u}) // it has only strings and numbers
	return data
}

// State has the progress of all targets. It is a state machine of the log.
type State struct {
	mu      sync.Mutex
	targets map[string]*progress
	// restores counts how often a snapshot or backup has replaced the state.
	restores int
}

// NewState returns a state without targets.
func NewState() *State { return &State{targets: map[string]*progress{}} }

// Apply executes a committed command.
func (s *State) Apply(data []byte, _ uint64, _ int64) command.Result {
	var c encodedUpdate
	if err := json.Unmarshal(data, &c); err != nil {
		return command.Result{Err: fmt.Errorf("read the progress of notifications: %w", err), Unreadable: true}
	}
	if c.Name != commandProgress {
		return command.Result{Err: fmt.Errorf("unknown command %.64q", c.Name), Unreadable: true}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	u := &c.Body
	if u.Remove {
		delete(s.targets, u.Target)
		return command.Result{}
	}
	if s.targets[u.Target] == nil {
		s.targets[u.Target] = newProgress()
	}
	s.targets[u.Target].apply(u)
	return command.Result{}
}

// progress returns a copy of the progress of a target.
func (s *State) progress(target string) *progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.targets[target]; p != nil {
		return p.clone()
	}
	return newProgress()
}

func (s *State) restoreCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.restores
}

func (s *State) targetNames() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.targets))
}

// Snapshot returns a function that writes the state as it is now. It returns nil if there are no targets.
func (s *State) Snapshot() func(io.Writer) error { return s.capture(func(*progress) {}) }

// Backup returns nil: what targets have been told is not part of the data.
func (s *State) Backup() func(io.Writer) error { return nil }

// AdaptBackup keeps the problems that targets know, and forgets their positions, because a restored
// server uses the IDs of versions again.
func (s *State) AdaptBackup(io.Reader) func(io.Writer) error {
	return s.capture(func(p *progress) { p.Position = fromNow })
}

func (s *State) capture(adapt func(*progress)) func(io.Writer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.targets) == 0 {
		return nil
	}
	targets := make(map[string]*progress, len(s.targets))
	for name, p := range s.targets {
		targets[name] = p.clone()
		adapt(targets[name])
	}
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(targets) }
}

// Restore reads what Snapshot has written. The returned function installs it.
func (s *State) Restore(r io.Reader) (install func(), err error) {
	var read map[string]progress
	if err := json.NewDecoder(r).Decode(&read); err != nil {
		return nil, fmt.Errorf("read the progress of notifications: %w", err)
	}
	targets := make(map[string]*progress, len(read))
	for name, p := range read {
		targets[name] = p.clone()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.targets = targets
		s.restores++
	}, nil
}
