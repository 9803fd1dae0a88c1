package server

import (
	"context"
	"log/slog"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/configops"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// newConfigs returns the store of configurations. Its versions get the time of the cluster.
func newConfigs(cfg configs.Config, clock *health.Clock, notes *notes, logger *slog.Logger) *configs.Store {
	store := configs.New(cfg, configs.Options{
		Now:         func() time.Time { return time.UnixMilli(clock.Now().Wall) },
		Logger:      logger,
		CheckSyntax: syntax.Check,
		Fetched:     notes.configFetched,
	})
	store.Subscribe(configs.Subscriber{Changed: notes.configsChanged})
	return store
}

// callListeners is the path of the call that asks another member about its listeners.
const callListeners = "config-listeners"

// configRoutes connects the store to the other members, and returns its calls in the operator API.
func (s *Server) configRoutes(p *parts) []httpd.Route {
	if p.log.IsClustered() {
		p.configs.SetMembers(configMembers{p.members})
		p.members.Handle(callListeners, p.configs.AnswerReport)
	}
	return configops.New(p.configs, s.log).Routes()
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
