package server

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// callListeners is the path of the call that asks another member about its listeners.
const callListeners = "config-listeners"

// newConfigs returns the store of configurations. Its versions get the time of the cluster.
func (s *Server) newConfigs(d domains, log *state.Log, members *cluster.Membership, clock *health.Clock) *configs.Store {
	opts := configs.Options{
		Now:         func() time.Time { return time.UnixMilli(clock.Now().Wall) },
		Logger:      s.log,
		CheckSyntax: syntax.Check,
		Fetched:     d.notes.configFetched,
	}
	if !log.IsClustered() {
		return configs.New(d.configState, log, opts)
	}
	opts.Members = configMembers{members}
	store := configs.New(d.configState, log, opts)
	members.Handle(callListeners, store.AnswerReport)
	return store
}

// configMembers implements [configs.Members].
type configMembers struct{ members *cluster.Membership }

func (m configMembers) Self() string { return m.members.Self().Address() }

func (m configMembers) Ask(ctx context.Context, question []byte) (replies []configs.Reply) {
	for _, r := range m.members.Ask(ctx, callListeners, question, nil) {
		replies = append(replies, configs.Reply(r))
	}
	return replies
}
