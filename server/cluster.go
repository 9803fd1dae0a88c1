package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// ClusterConfig holds the settings of a member of a cluster.
type ClusterConfig struct {
	Listen    string   `config:"cluster-listen" value:"host:port" help:"Address on which this server accepts connections from other members of its cluster. If unset, the server is standalone. Once started with this setting, the data directory can only be used in the cluster." unset:"standalone"`
	Advertise string   `config:"cluster-advertise" value:"host:port" help:"Address at which other members reach this one, if it differs from cluster-listen." unset:"the address of cluster-listen"`
	Secret    string   `config:"cluster-secret-file" value:"file" help:"File with the secret that all members share: at least 32 random bytes, as text or binary. Leading and trailing white space is ignored."`
	Cert      string   `config:"cluster-cert" value:"file" help:"Certificate of this member (PEM). It is required with cluster-ca."`
	Key       string   `config:"cluster-key" value:"file" help:"Private key of cluster-cert (PEM)."`
	CA        string   `config:"cluster-ca" value:"file" help:"CA certificate (PEM) that authenticates the members. Anyone with a certificate of this CA can join, so use a CA for this cluster only."`
	Join      []string `config:"join" value:"host:port" help:"Addresses of other members, as set by their cluster-listen. A server without data joins their cluster; one reachable member is enough."`
	Expect    int      `config:"bootstrap-expect" help:"Number of servers without data that form a new cluster together. All of them need the same join list."`
}

// Enabled reports whether the server is a member of a cluster.
func (c ClusterConfig) Enabled() bool { return c.Listen != "" }

// Validate returns an error that lists everything wrong with the settings.
func (c ClusterConfig) Validate() error {
	if !c.Enabled() {
		if c.Advertise != "" || c.Secret != "" || c.CA != "" || len(c.Join) > 0 || c.Expect > 0 {
			return errors.New("cluster-listen: required if any other cluster setting is used")
		}
		return nil
	}
	var errs []error
	for _, address := range append([]string{c.Listen}, c.Join...) {
		if !isAddress(address) {
			errs = append(errs, fmt.Errorf("cluster-listen, join: %q is not a valid host:port; ports are numbers from 0 to %d", address, maxPort))
		}
	}
	if c.Advertise != "" && !isAddress(c.Advertise) {
		errs = append(errs, fmt.Errorf("cluster-advertise: %q is not a valid host:port", c.Advertise))
	}
	if c.Secret == "" && c.CA == "" {
		errs = append(errs, errors.New("cluster-secret-file: a secret or cluster-ca is required to authenticate members"))
	}
	if (c.Cert == "") != (c.Key == "") || (c.CA != "" && c.Cert == "") {
		errs = append(errs, errors.New("cluster-cert, cluster-key: set both or neither; both are required with cluster-ca"))
	}
	if c.Expect < 0 || c.Expect > 1 && len(c.Join) == 0 {
		errs = append(errs, fmt.Errorf("bootstrap-expect: %d is negative, or greater than 1 with an empty join list", c.Expect))
	}
	return errors.Join(errs...)
}

// security reads the files with which members authenticate each other.
func (c ClusterConfig) security() (*peer.Security, error) {
	s := &peer.Security{}
	if c.Secret != "" {
		text, err := os.ReadFile(c.Secret)
		if err != nil {
			return nil, fmt.Errorf("cluster-secret-file: %w", err)
		}
		s.Secret = bytes.TrimSpace(text)
	}
	if c.Cert != "" {
		certificate, err := tls.LoadX509KeyPair(c.Cert, c.Key)
		if err != nil {
			return nil, fmt.Errorf("cluster-cert, cluster-key: %w", err)
		}
		s.Certificate = &certificate
	}
	if c.CA != "" {
		text, err := os.ReadFile(c.CA)
		if err != nil {
			return nil, fmt.Errorf("cluster-ca: %w", err)
		}
		s.Roots = x509.NewCertPool()
		if !s.Roots.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("cluster-ca: %s contains no certificate in PEM format", c.CA)
		}
	}
	if err := s.Validate(); err != nil {
		return nil, fmt.Errorf("%s: %w", strings.Join(slices.DeleteFunc([]string{c.Secret, c.CA}, func(p string) bool { return p == "" }), ", "), err)
	}
	return s, nil
}

// assembleCluster creates the components that only members of a cluster have. It must
// be called before the log is created.
func (s *Server) assembleCluster(p *parts, cfg *consensus.Config) error {
	if !s.cfg.Cluster.Enabled() {
		return nil
	}
	c := s.cfg.Cluster
	cfg.Cluster = &consensus.ClusterConfig{
		Listen: c.Listen, Advertise: c.Advertise, Join: c.Join, Expect: c.Expect, Network: s.network,
		Commands: consensus.Commands{Names: slices.Concat(registry.CommandNames(), auth.CommandNames()), NameOf: registry.CommandName},
	}
	if s.network != nil {
		// Take snapshots often, so that members that were disconnected have to load
		// them.
		cfg.Simulated, cfg.SnapshotEvery = true, 64
	} else {
		var err error
		if cfg.Cluster.Security, err = c.security(); err != nil {
			return err
		}
	}
	p.replica = naming.NewReplica(p.store, p.clock, s.log)
	p.replica.Paused = p.clock.Held
	return nil
}

// shareChanges connects the components of a member to the log. It must be called after
// the log is created.
func (s *Server) shareChanges(p *parts) {
	if p.replica == nil {
		return
	}
	p.core.SetReplica(p.replica)
	p.leader = cluster.New(p.store, p.clock, peers{p.durable}, s.cfg.Recovery.ReconnectTime, s.log)
	p.log.Handle(callDrain, p.answerDrain)
	p.timeSync = &cluster.TimeSync{
		Clock: p.clock, Peers: peers{p.durable}, HighestRevision: p.store.HighestRevision, Founders: s.cfg.Cluster.Expect, Log: p.durable.slog,
	}
	p.durable.timeSync = p.timeSync
	for path, answer := range map[string]func(context.Context, []byte) ([]byte, error){
		cluster.CallHeard: p.leader.Answer,
		cluster.CallAway:  p.leader.AnswerAway,
		cluster.CallTime:  p.timeSync.AnswerTime,
		cluster.CallSync:  p.timeSync.AnswerSync,
	} {
		p.log.Handle(path, func(ctx context.Context, _ peer.Identity, body []byte) ([]byte, error) { return answer(ctx, body) })
	}
	p.log.Handle(callSubscribe, p.takeOverSubscribers)
	p.log.Handle(callHasLeader, p.durable.answerHasLeader)
	p.shareAnswers()
}

// expire removes expired data. In a cluster, only the leader decides what has expired.
func (p *parts) expire(ctx context.Context) error {
	if p.leader != nil {
		err := p.leader.Expire(ctx)
		if errors.Is(err, consensus.ErrNoLeader) {
			return health.ErrNoLeader
		}
		return err
	}
	return p.core.Expire(ctx)
}

// adoptTime is the maximum time to store the ephemeral instances of a former
// standalone server in the log.
const adoptTime = time.Minute

// joinCluster completes the state of a member. At the first start in a cluster it
// stores the ephemeral instances that the server has saved in the log; at later starts
// they are already there.
func (p *parts) joinCluster(ctx context.Context, group *partGroup, id string, recall func() error) error {
	p.replica.Join(p.durable, registry.MemberRun{Member: id, Epoch: p.log.Epoch()})
	p.timeSync.Start(ctx)
	group.start(part{"cluster time", p.timeSync.Run})
	group.start(part{"provisional changes", p.replica.Run})
	if p.log.IsOpen() {
		return nil
	}
	if err := p.replica.Adopt(recall); err != nil {
		return err
	}
	limit := time.Now().Add(adoptTime)
	for p.replica.Pending() > 0 {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(10 * time.Millisecond):
		}
		if time.Now().After(limit) {
			return errors.New("the saved ephemeral instances could not be stored in the cluster's log within a minute; restart the server")
		}
	}
	return p.log.OpenCluster()
}

// remember returns the function that saves ephemeral instances for the next start.
func (p *parts) remember() func(context.Context) error {
	if p.replica != nil {
		return p.forgetHistory
	}
	return p.snapshotter.Run
}

// forgetHistory allows the history to delete old files. A standalone server needs them
// to restore ephemeral instances; a member has these in the cluster's log.
func (p *parts) forgetHistory(ctx context.Context) error {
	ticker := time.NewTicker(time.Minute)
	defer ticker.Stop()
	for {
		p.history.SetRecoveryFloor(p.history.LastSeq())
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		case <-p.history.SnapshotWanted():
		}
	}
}

// peers implements [cluster.Peers] with the log.
type peers struct{ log *durableLog }

// Leader implements cluster.TimePeers.
func (p peers) Leader() string { return p.log.log.Leader() }

// IsLeader implements cluster.Peers.
func (p peers) IsLeader() bool { return p.log.log.IsLeader() }

// Call implements cluster.Peers.
func (p peers) Call(ctx context.Context, id, path string, body []byte) ([]byte, error) {
	return p.log.log.Call(ctx, id, path, body)
}

// Propose implements cluster.Peers.
func (p peers) Propose(ctx context.Context, commands []registry.Command) error {
	for _, o := range p.log.ProposeAll(ctx, commands) {
		if !o.Committed {
			return consensus.ErrNoLeader
		}
	}
	return nil
}

// Members implements cluster.Peers.
func (p peers) Members() []cluster.Member {
	var list []cluster.Member
	for _, m := range p.log.log.Members() {
		list = append(list, cluster.Member{Run: registry.MemberRun{Member: m.ID, Epoch: m.Epoch}, Self: m.Self, Seen: m.Seen})
	}
	return list
}

// ProposeAll implements naming.ClusterLog.
func (d *durableLog) ProposeAll(ctx context.Context, commands []registry.Command) []naming.Outcome {
	outcomes := make([]naming.Outcome, len(commands))
	// A member that starts without a leader stamps changes with its machine's clock. If that is
	// fast, they would raise the revisions of services beyond the time of the cluster.
	now, err := d.timeSync.Await(ctx)
	if err != nil {
		return outcomes
	}
	encoded := make([][]byte, len(commands))
	for i, c := range commands {
		registry.LimitTime(c, now)
		data, err := registry.EncodeReplicated(c)
		if err != nil {
			d.slog.Error("cannot encode a change for the log", "err", err)
			outcomes[i] = naming.Outcome{Err: err, Committed: true} // final: it will never be applied
			return outcomes
		}
		encoded[i] = data
	}
	for i, done := range d.log.ProposeAll(ctx, encoded...) {
		if applied, ok := done.Result.(naming.Applied); ok && done.Err == nil {
			outcomes[i] = naming.Outcome{Result: applied.Result, Err: applied.Err, Committed: true}
		} else if unknown, ok := errors.AsType[*consensus.UnknownCommandError](done.Err); ok {
			d.slog.Warn("a change was not proposed", "err", unknown)
			outcomes[i] = naming.Outcome{Err: command.Refuse(command.Unavailable, "", "", "%v", unknown), Committed: true} // a refusal, so it is not proposed again
		}
	}
	return outcomes
}

// HasLeader implements naming.ClusterLog.
func (d *durableLog) HasLeader() bool { return d.log.Leader() != "" }

// memberInfo is the data that a member publishes to the others.
type memberInfo struct {
	Host string `json:"host"` // the host at which clients reach its HTTP port
	Port int    `json:"port"`
	// Drained is true for a member that hands its clients and probes over to others.
	Drained bool `json:"drained,omitempty"`
}

// publishInfo publishes the data of this member to the others.
func publishInfo(log *consensus.Log, info memberInfo) {
	text, err := json.Marshal(info)
	if err == nil {
		log.SetInfo(text)
	}
}

// clusterMembers is the membership of a server in a cluster.
type clusterMembers struct {
	*naming.Standalone // this server
	log                *consensus.Log
}

// SetAddress sets the address at which clients reach this server.
func (c clusterMembers) SetAddress(host string, port int) {
	c.Standalone.SetAddress(host, port)
	publishInfo(c.log, memberInfo{Host: host, Port: port})
}

// memberSilent is how long after its last report a member is shown as down.
const memberSilent = 5 * time.Second

// Members returns all members with their addresses for clients, sorted by address.
func (c clusterMembers) Members() []naming.Member {
	self := c.Self()
	list := []naming.Member{self}
	for _, m := range c.log.Members() {
		var info memberInfo
		if m.Self || json.Unmarshal(m.Info, &info) != nil {
			continue
		}
		other := naming.Member{Host: info.Host, Port: info.Port, State: naming.MemberUp, Seen: m.Seen.UnixMilli()}
		if time.Since(m.Seen) > memberSilent {
			other.State = naming.MemberDown
		}
		list = append(list, other)
	}
	slices.SortFunc(list, func(a, b naming.Member) int { return strings.Compare(a.Address(), b.Address()) })
	return list
}
