// Package renders knows the files that `rollcall render` keeps current, and has a problem for each that is out of date.
//
// A proxy outlives its command, so the end of a connection must not end what the server knows of it. Each command
// reports every 10 s, to any member. What a report changes goes through the log, so all members agree and a restart keeps it. That
// a report has come is only in the memory of its member. The leader collects this, and marks the silent commands as lost.
//
// The records belong to one site and are in no backup, because they describe the present. [State] and [Desk] are safe for concurrent use.
package renders

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// CommandPrefix begins the names of the commands of this package.
const CommandPrefix = "renders/"

const (
	commandPut   = CommandPrefix + "put"
	commandSweep = CommandPrefix + "sweep"
)

// CommandNames returns the names of the commands that this version can apply.
func CommandNames() []string { return []string{commandPut, commandSweep} }

// The log applies these limits and times, so they must not change. Times are in milliseconds.
const (
	// maxWeight limits the memory of all records; see [record.weight].
	maxWeight = 32 << 20
	// watchTime is how long a command that has gone has a problem. Its record stays until keepTime, to say why the problem has ended.
	watchTime = 60 * 60_000
	keepTime  = watchTime + 10*60_000
)

// exitLost is the exit of a command whose reports have stopped.
const exitLost = "lost"

// record is what is known of one file on one machine. It is immutable once it is stored.
type record struct {
	File    string `json:"file"`
	Host    string `json:"host,omitempty"`
	Address string `json:"address"`        // as the command knows it
	Peer    string `json:"peer,omitempty"` // the address that the server has seen
	Run     string `json:"run"`
	User    string `json:"user,omitempty"`
	Polls   bool   `json:"polls,omitempty"`
	// IsNamesake is true if another user had a record of the same file and machine, which this command could not take over.
	IsNamesake bool `json:"namesake,omitempty"`
	// Source is one of the sources of the file. Its readers see the problems that name no other.
	Source source `json:"source"`
	// Services has the sorted hashes of the services in the file.
	Services []uint64 `json:"services,omitempty"`
	Stale    fault    `json:"stale,omitzero"`
	Held     fault    `json:"held,omitzero"`
	// Exit is empty while the command runs. Otherwise it has ended at ExitAt.
	Exit   string `json:"exit,omitempty"`
	ExitAt int64  `json:"exitAt,omitempty"`
}

// source is a service or a configuration, or neither.
type source struct {
	Service problem.Service `json:"service,omitzero"`
	Config  problem.Config  `json:"config,omitzero"`
}

// fault is an [opsv1.RenderFault] that has lasted. It is zero if there is none.
type fault struct {
	Cause  string `json:"cause"`
	Since  int64  `json:"since"`
	Source source `json:"source,omitzero"`
}

// subject identifies the record. Machines may have the same name, and containers on different machines the same address.
func (r *record) subject() string {
	subject := r.Address + "/" + r.Host + ":" + r.File
	if r.IsNamesake {
		return "by/" + url.PathEscape(r.User) + "/" + subject
	}
	return subject
}

// weight is about the size of the record in bytes, with the longest names.
func (r *record) weight() int { return 2<<10 + 8*len(r.Services) }

// hasVanished reports whether the command has ended without being stopped.
func (r *record) hasVanished() bool { return r.Exit != "" && r.Exit != opsv1.RenderStopped }

// entry is a command in the log.
type entry struct {
	Name string `json:"op"`
	Time int64  `json:"time"`
	// Record is set for commandPut. Lost has the runs of the silent commands by their subjects, for commandSweep.
	Record *record           `json:"record,omitempty"`
	Lost   map[string]string `json:"lost,omitempty"`
}

// State has the records. It is a state machine of the log. The zero value is empty.
type State struct {
	mu      sync.Mutex
	records map[string]*record // by subject; nil before the first command
	weight  int
	shares  map[string]int // the weight by user
}

func (s *State) get(subject string) *record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.records[subject]
}

// selected returns the records that pass a test, sorted by subject.
func (s *State) selected(test func(*record) bool) (list []*record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var subjects []string
	for subject, r := range s.records {
		if test(r) {
			subjects = append(subjects, subject)
		}
	}
	slices.Sort(subjects)
	for _, subject := range subjects {
		list = append(list, s.records[subject])
	}
	return list
}

// Apply executes a committed command.
func (s *State) Apply(data []byte, _ uint64, _ int64) command.Result {
	var e entry
	if err := json.Unmarshal(data, &e); err != nil {
		return command.Result{Err: fmt.Errorf("decode a log entry about a rendered file: %w", err), Unreadable: true}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case e.Name == commandPut && e.Record != nil:
		return command.Result{Err: s.put(e.Record)}
	case e.Name == commandSweep:
		s.sweep(e.Lost, e.Time)
		return command.Result{}
	}
	return command.Result{Err: fmt.Errorf("unknown command %.64q", e.Name), Unreadable: true}
}

// put stores a record. To make room, it forgets the stopped commands of the same user, oldest first.
func (s *State) put(r *record) error {
	subject := r.subject()
	old := s.records[subject]
	if old != nil && old.Run == r.Run && old.Exit != "" && old.Exit != exitLost { // it was sent before the last report of its run
		return nil
	}
	if !s.hasRoom(r, old) {
		var stopped []string
		for other, o := range s.records {
			if o != old && o.User == r.User && o.Exit == opsv1.RenderStopped {
				stopped = append(stopped, other)
			}
		}
		slices.SortFunc(stopped, func(a, b string) int {
			return cmp.Or(cmp.Compare(s.records[a].ExitAt, s.records[b].ExitAt), strings.Compare(a, b))
		})
		for ; len(stopped) > 0 && !s.hasRoom(r, old); stopped = stopped[1:] {
			s.remove(stopped[0])
		}
	}
	if !s.hasRoom(r, old) {
		return command.Refusal(command.LimitExceeded, "", "", phrase.New("too-many-renders",
			"the server already watches %{n}d files of `rollcall render`, and has no room for more of this user; stop the commands that are not needed",
			"服务端已在监视 rollcall render 的 {n} 个文件，无法再为该用户增加。请停止不需要的命令。", len(s.records)))
	}
	if old != nil {
		s.remove(subject)
	}
	s.add(r)
	return nil
}

// hasRoom reports whether r can replace old, which may be nil. A user gets at most as much as stays free for the others, so
// one alone gets half. Without logins, there are no others.
func (s *State) hasRoom(r, old *record) bool {
	growth, share := r.weight(), s.shares[r.User]+r.weight()
	if old != nil {
		growth -= old.weight()
		if old.User == r.User {
			share -= old.weight()
		}
	}
	if r.User == "" || share <= s.shares[r.User] {
		share = 0
	}
	return s.weight+growth+share <= maxWeight
}

func (s *State) add(r *record) {
	if s.records == nil {
		s.records, s.shares = map[string]*record{}, map[string]int{}
	}
	s.records[r.subject()] = r
	s.weight += r.weight()
	s.shares[r.User] += r.weight()
}

func (s *State) remove(subject string) {
	r := s.records[subject]
	delete(s.records, subject)
	s.weight -= r.weight()
	s.shares[r.User] -= r.weight()
	if s.shares[r.User] == 0 {
		delete(s.shares, r.User)
	}
}

// sweep marks runs as lost, and removes old records. If it is late, the next report undoes it.
func (s *State) sweep(lost map[string]string, now int64) {
	for subject, r := range s.records {
		run, isSilent := lost[subject]
		switch {
		case r.Exit == "" && isSilent && run == r.Run:
			gone := *r
			gone.Exit, gone.ExitAt = exitLost, now
			s.records[subject] = &gone
		case r.Exit != "" && now-r.ExitAt >= keepTime:
			s.remove(subject)
		}
	}
}

// Snapshot returns a function that writes the records as they are now. It returns nil until there has been one.
func (s *State) Snapshot() func(io.Writer) error {
	s.mu.Lock()
	isUsed := s.records != nil
	s.mu.Unlock()
	if !isUsed {
		return nil
	}
	list := append([]*record{}, s.selected(func(*record) bool { return true })...)
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(list) }
}

// Backup returns nil: the records are not part of the data.
func (s *State) Backup() func(io.Writer) error { return nil }

// AdaptBackup keeps the present records, because a restore stops no command.
func (s *State) AdaptBackup(io.Reader) func(io.Writer) error { return s.Snapshot() }

// Restore reads what Snapshot has written. The returned function installs it.
func (s *State) Restore(r io.Reader) (install func(), err error) {
	var list []*record
	if err := json.NewDecoder(r).Decode(&list); err != nil {
		return nil, fmt.Errorf("read the rendered files: %w", err)
	}
	if slices.Contains(list, nil) {
		return nil, errors.New("read the rendered files: an entry is null")
	}
	records := make(map[string]*record, len(list))
	for _, one := range list {
		records[one.subject()] = one
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.records, s.weight, s.shares = make(map[string]*record, len(records)), 0, map[string]int{}
		for _, one := range records {
			s.add(one)
		}
	}, nil
}
