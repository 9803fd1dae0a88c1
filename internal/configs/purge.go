package configs

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file finds out whether erased or sealed contents have left the files of all members.

const (
	// callPurge is the path of the call that asks another member for its [Remains].
	callPurge = "config-purge"
	// purgeWait limits how long an erasure or a sealing waits for the files. The purges continue afterwards.
	purgeWait = 8 * time.Second
	// purgePause separates two questions to a member whose purge is running.
	purgePause = 100 * time.Millisecond
)

// Remains says where a server may still have a content that was erased or sealed.
type Remains struct {
	// Server is the address of a member. It is empty for a standalone server.
	Server string `json:"-"`
	// Unpurged says why its log and snapshots may still have the content. The server removes it as soon as it can.
	Unpurged     string      `json:"unpurged,omitempty"`
	UnpurgedCode phrase.Code `json:"unpurgedCode,omitempty"`
	// IsRunning is true if the purge has not ended yet.
	IsRunning bool `json:"running,omitempty"`
	// Copies has the paths of the automatic backups in its data directory, which stay.
	Copies []string `json:"copies,omitempty"`
}

func (r *Remains) setUnpurged(why phrase.Phrase) { r.Unpurged, r.UnpurgedCode = why.Text, why.Code }

// AwaitPurges waits for a few seconds until erased and sealed contents have left the files of all members. It returns
// those members that may have something left.
func (s *Store) AwaitPurges(ctx context.Context) []Remains {
	wait, cancel := context.WithTimeout(ctx, purgeWait)
	defer cancel()
	all := []Remains{s.localRemains(wait)}
	if s.opts.Members != nil {
		all[0].Server = s.opts.Members.Address()
	}
	var done []string
	for isRunning := s.opts.Members != nil; isRunning; {
		isRunning = false
		mayRepeat := wait.Err() == nil
		for _, reply := range s.opts.Members.Ask(ctx, callPurge, nil, done...) {
			r := Remains{Server: reply.Server}
			if reply.Err == nil {
				reply.Err = json.Unmarshal(reply.Answer, &r)
			}
			if reply.Err != nil {
				r.setUnpurged(phrase.New("purge-unanswered", "it did not answer: %{cause}v", "它没有响应：{cause}", phrase.Of(reply.Err)))
			}
			if r.IsRunning && mayRepeat {
				isRunning = true
				continue
			}
			done = append(done, reply.ID)
			all = append(all, r)
		}
		if isRunning {
			sleep.For(wait, purgePause)
		}
	}
	return slices.DeleteFunc(all, func(r Remains) bool { return r.Unpurged == "" && len(r.Copies) == 0 })
}

func (s *Store) answerPurge(ctx context.Context, _ []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, reportSyncWait)
	defer cancel()
	isCurrent := s.Sync(ctx)
	r := s.localRemains(ctx)
	if !isCurrent {
		r.setUnpurged(phrase.New("purge-behind", "it has replication lag", "它的数据复制有延迟"))
		r.IsRunning = true
	}
	return json.Marshal(r)
}

func (s *Store) localRemains(ctx context.Context) (r Remains) {
	if s.opts.AwaitPurge != nil {
		if err := s.opts.AwaitPurge(ctx); err != nil {
			r.setUnpurged(phrase.Of(err))
			r.IsRunning = ctx.Err() != nil
		}
	}
	if s.opts.AutomaticBackups != nil {
		r.Copies = s.opts.AutomaticBackups()
	}
	return r
}
