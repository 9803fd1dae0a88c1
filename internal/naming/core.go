package naming

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Config limits what clients may store. 0 means no limit.
type Config struct {
	MetadataLimit int `config:"limits.metadata" scope:"cluster" help:"Maximum number of characters in all keys and values of an instance's metadata."`
	ServiceLimit  int `config:"limits.services" scope:"cluster" help:"Maximum number of services in a namespace; 0 means no limit."`
	InstanceLimit int `config:"limits.instances" scope:"cluster" help:"Maximum number of instances on the server; 0 means no limit."`
	// A subscription uses between 300 bytes and some kilobytes.
	SubscriptionLimit int `config:"limits.subscriptions" scope:"member" help:"Maximum number of subscriptions on the server; 0 means no limit. Each client counts once for each service that it subscribes to."`
}

// DefaultConfig returns the default limits. Metadata may have 64 KiB, because Dubbo needs
// far more than the 1,024 characters of Nacos. The limit on subscriptions is enough for
// ten thousand clients with a hundred services each.
func DefaultConfig() Config { return Config{MetadataLimit: 64 << 10, SubscriptionLimit: 1_000_000} }

// Clock returns the time of a command. Servers use health.Clock. Now is called for each request,
// concurrently, and must not block.
type Clock interface {
	Now() command.Instant
}

// Log stores commands durably and applies them in order.
type Log interface {
	// Propose returns Value and Err of the [command.Result] when the command is stored and
	// applied, or why it cannot be stored. If ctx ends first, the command may still take effect.
	Propose(ctx context.Context, data []byte) (any, error)
}

// Core is the naming API of one server.
type Core struct {
	cfg     Config
	store   *registry.Store
	durable Log
	clock   Clock
	hooks   Hooks
	log     *slog.Logger
	// The fields of [MemberDeps]; nil on a standalone server.
	replica     Replica
	clusterTime func(context.Context) (command.Instant, error)
	syncLog     func(context.Context) error
	unavailable func(error) error
	others      members.Cluster
	dates       ListDates

	// takingOut makes the check for the last instance and the commit one step on a standalone server.
	takingOut sync.Mutex

	lookups *recentLookups
	drains  registry.DrainTimer // used only by Expire
	warned  atomic.Int64        // lease-clock time of the last log line about refused subscriptions; 0: none
}

// New returns a core that changes store directly, and through durable if the change must
// be stored.
func New(cfg Config, store *registry.Store, durable Log, clock Clock, hooks Hooks, logger *slog.Logger) *Core {
	return &Core{cfg: cfg, store: store, durable: durable, clock: clock, hooks: hooks, lookups: newRecentLookups(), log: logger.With("component", "naming")}
}

// NewClustered is [New] for a member of a cluster.
func NewClustered(cfg Config, store *registry.Store, durable Log, clock Clock, hooks Hooks, member MemberDeps, logger *slog.Logger) *Core {
	c := New(cfg, store, durable, clock, hooks, logger)
	c.replica = member.Replica
	c.clusterTime = member.Time
	c.syncLog = member.Sync
	c.unavailable = member.Unavailable
	c.others = member.Others
	c.dates = member.Dates
	c.others.Handle(callSubscribers, c.answerSubscribers)
	return c
}

// IsClustered reports whether ephemeral changes go through the log of a cluster.
func (c *Core) IsClustered() bool { return c.replica != nil }

// Now returns the present time.
func (c *Core) Now() command.Instant { return c.clock.Now() }

// limits are the limits on the metadata of instances, services and clusters.
func (c *Core) limits() registry.Limits { return registry.Limits{Metadata: c.cfg.MetadataLimit} }

// meta returns the time and cause of a new command.
func (c *Core) meta(cause command.Cause) registry.Meta {
	return registry.Meta{At: c.clock.Now(), Cause: cause}
}

// propose checks a durable command and sends it through the log.
func (c *Core) propose(ctx context.Context, cmd registry.Command) error {
	_, err := c.proposeForResult(ctx, cmd)
	return err
}

// proposeForResult is [Core.propose] for a command that has a result.
func (c *Core) proposeForResult(ctx context.Context, cmd registry.Command) (result registry.Result, err error) {
	if err := c.store.Check(cmd); err != nil {
		return result, err
	}
	if c.clusterTime != nil {
		// A fast clock of this machine must not raise revisions beyond the time of the cluster.
		now, err := c.clusterTime(ctx)
		if err != nil {
			return result, err
		}
		registry.LimitTime(cmd, now)
	}
	data, err := registry.EncodeCommand(cmd)
	if err != nil {
		return result, err
	}
	value, err := c.durable.Propose(ctx, data)
	result, _ = value.(registry.Result)
	return result, err
}

// Validate returns all errors of the configuration.
func (c Config) Validate() error {
	var errs []error
	for _, l := range []struct {
		key string
		n   int
	}{{"limits.metadata", c.MetadataLimit}, {"limits.services", c.ServiceLimit}, {"limits.instances", c.InstanceLimit}, {"limits.subscriptions", c.SubscriptionLimit}} {
		if l.n < 0 {
			errs = append(errs, fmt.Errorf("%s: %d is negative", l.key, l.n))
		}
	}
	return errors.Join(errs...)
}
