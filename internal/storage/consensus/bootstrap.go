package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/sleep"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// discoveryInfo is a server's answer to callDiscover. Servers without data use it to find a cluster to join, or the
// other founders of a new one.
type discoveryInfo struct {
	ID     string `json:"id"`
	Expect int    `json:"expect"`
	// Cluster is the ID of the sender's cluster, which can be joined instead; empty if
	// it has none.
	Cluster string `json:"cluster,omitempty"`
	// Seed is the sender's [ClusterConfig].Seed, and Seeding is set while it loads that data.
	Seed    bool `json:"seed,omitempty"`
	Seeding bool `json:"seeding,omitempty"`
	// Loads and Objection are the sender's [FirstData.Verdict].
	Loads     bool   `json:"loads,omitempty"`
	Objection string `json:"objection,omitempty"`
	// Empty is set if the sender has not copied the data of a cluster.
	Empty bool `json:"empty,omitempty"`
	// Address is where the others reach the sender.
	Address string `json:"address,omitempty"`
	// Stranded is set if the sender belongs to a cluster that cannot add the caller, because the cluster may have
	// no leader. Such a sender is a survivor; see the package comment.
	Stranded bool `json:"stranded,omitempty"`
	// Survivors lists the addresses of the servers that have answered the sender with Stranded.
	Survivors []string `json:"survivors,omitempty"`
}

// ownDiscoveryInfo returns this server's answer to callDiscover. A seeder does not name its cluster while it loads
// the data. The other founders thus remain free to bootstrap another cluster if the seeder fails and loses its
// directory.
func (c *cluster) ownDiscoveryInfo() discoveryInfo {
	own := c.cfg.Cluster
	if own.Seed && c.isFirst() {
		return discoveryInfo{ID: c.cfg.ID, Expect: own.Expect, Address: c.address, Seed: true, Seeding: true}
	}
	m := discoveryInfo{ID: c.cfg.ID, Expect: own.Expect, Address: c.address, Seed: own.Seed, Cluster: c.identity().Cluster, Empty: !c.hasJoined()}
	m.Loads, m.Objection = c.verdict()
	for _, address := range c.survivors.Range {
		m.Survivors = append(m.Survivors, address.(string))
	}
	return m
}

// isFirst reports whether this server bootstrapped the cluster and has not called [Log.OpenCluster] yet.
func (c *cluster) isFirst() bool {
	self := c.self.Load()
	return self.founder() == c.cfg.ID && !self.Open
}

// IsSeeder reports whether this server must load the initial data now. That is the case if it is standalone, or if
// it has bootstrapped its cluster alone because of [ClusterConfig].Seed. No other member becomes ready until it
// calls [Log.OpenCluster]. The log must be ready.
func (l *Log) IsSeeder() bool {
	c := l.runningCluster()
	return c == nil || c.cfg.Cluster.Seed && c.isFirst()
}

// seederOf returns the ID of the founder that loads the initial data, or "" if none has any. founders must be
// sorted, so that all of them choose the same one.
func seederOf(founders []discoveryInfo) string {
	i := slices.IndexFunc(founders, func(f discoveryInfo) bool { return f.Seeding })
	if i < 0 {
		i = slices.IndexFunc(founders, func(f discoveryInfo) bool { return f.Seed })
	}
	if i < 0 {
		return ""
	}
	return founders[i].ID
}

func (c *cluster) handleDiscover(_ context.Context, asker peer.Identity, _ []byte) ([]byte, error) {
	m := c.ownDiscoveryInfo()
	m.Stranded = m.Cluster != "" && !c.canAddServer(asker)
	return json.Marshal(m)
}

// staleLeaderTime is how long a member may still name a leader that has lost its majority.
const staleLeaderTime = 3 * heartbeat

// canAddServer reports whether this member's cluster can replicate its data to other. Unless other is in the
// configuration already, that needs a leader.
//
// A new server at the address of a member shows that the member was lost, and the majority may have been lost with
// it. The leader that this member knows may then be stale, so the result is false for the first staleLeaderTime.
func (c *cluster) canAddServer(other peer.Identity) bool {
	servers, _ := c.configuration() // none after an error
	if _, isMember := serverOf(servers, other.ID); isMember {
		return true
	}
	if c.hasMemberAt(other.Address) && time.Since(c.firstContacts.since(other)) < staleLeaderTime {
		return false
	}
	return c.leadership().id != ""
}

func (c *cluster) hasMemberAt(address string) bool {
	return slices.ContainsFunc(c.fsm.members.list(), func(m Member) bool { return !m.Removed && m.Address == address })
}

// survivorsOf returns the addresses of the survivors that any founder has discovered, except addresses that a
// founder has now. A survivor stays in the list while it is down, because it may only be stopped for `rollcall
// members recover`.
func survivorsOf(founders []discoveryInfo) (addresses []string) {
	for _, f := range founders {
		addresses = append(addresses, f.Survivors...)
	}
	slices.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(address string) bool {
		return slices.ContainsFunc(founders, func(f discoveryInfo) bool { return f.Address == address })
	})
}

// bootstrapOrJoin finds a cluster for this server, which has no data. If a server in the join list belongs to a
// cluster, it selects that cluster. Otherwise it bootstraps a new one, alone or with the number of servers in
// [ClusterConfig].Expect. It returns when this member belongs to a cluster.
//
// If some founders have initial data, one of them, the seeder, bootstraps the cluster alone once all founders are
// present. The others join when it has loaded the data. An objection from any founder keeps all of them waiting;
// see [FirstData].
//
// A founder does not select a cluster without a leader. It waits until that cluster has one, or until the survivors
// that it has discovered have lost their data too. The order in which disks are lost therefore does not matter.
func (c *cluster) bootstrapOrJoin(ctx context.Context) error {
	r := c.raft.Load()
	own := c.cfg.Cluster
	defer c.hasObjection(nil)
	if len(own.Join) == 0 && own.Expect <= 1 {
		return c.bootstrapAlone(ctx)
	}
	if own.Expect == 1 && c.listsOnlyItself(ctx) {
		return fmt.Errorf("bootstrap-expect is 1, but join lists only this server (%s), so there is no cluster to join. "+
			"To start a cluster with one member, start the server without join", strings.Join(own.Join, ", "))
	}
	started := time.Now()
	warnAt := explainAfter
	awaited := "" // the seeder that was last logged
	for told := false; ; told = true {
		founders, cluster, faults := c.discover(ctx)
		survivors := survivorsOf(append([]discoveryInfo{c.ownDiscoveryInfo()}, founders...))
		allPresent := own.Expect > 1 && len(founders) >= own.Expect && len(survivors) == 0
		seeder := seederOf(founders)
		switch {
		case errors.Is(faults, peer.ErrTooOld):
			return besideTooOld(faults)
		case cluster != "":
			return c.setClusterID(cluster)
		case allPresent && c.hasObjection(founders):
		case allPresent && seeder == "":
			return c.bootstrap(r, founders)
		case allPresent && seeder == c.cfg.ID:
			return c.bootstrap(r, []discoveryInfo{{ID: c.cfg.ID}})
		case allPresent:
			if seeder != awaited {
				c.log.Info("waiting for the member that loads the initial data of the cluster", "member", seeder)
				awaited = seeder
			}
		case !told:
			c.log.Info("waiting for other members", "join", own.Join, "expected", own.Expect, "present", len(founders))
		case time.Since(started) >= warnAt:
			warnAt = time.Since(started) + explainEvery
			c.explainWait(len(founders), survivors, faults)
		}
		if !sleep.For(ctx, joinEvery) {
			return ctx.Err()
		}
	}
}

// listsOnlyItself reports whether this server answers at each address of its join list.
func (c *cluster) listsOnlyItself(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	return !slices.ContainsFunc(c.peers.Resolve(ctx, c.cfg.Cluster.Join), func(address string) bool {
		m, err := c.discoverOne(ctx, address)
		return err != nil || m.ID != c.cfg.ID
	})
}

// explainWait logs why the founders that are present do not start a cluster.
func (c *cluster) explainWait(present int, survivors []string, faults error) {
	own := c.cfg.Cluster
	switch {
	case len(survivors) > 0:
		c.log.Error("still waiting for a leader from which this server can copy the cluster's data",
			"advice", keepSurvivors, "survivors", survivors, "join", own.Join)
	case faults == nil && own.Expect <= 1:
		c.log.Warn("still waiting: no running cluster was found in the join list. To form a new cluster, start one server without join, "+
			"or give all servers their number as bootstrap-expect", "join", own.Join)
	case faults == nil:
		c.log.Warn("still waiting: no running cluster was found in the join list. To form a new cluster, start more servers with the same bootstrap-expect",
			"join", own.Join, "expected", own.Expect, "present", present)
	default:
		c.log.Warn("still waiting: some servers in the join list cannot be reached or refuse this server", "expected", own.Expect, "present", present, "err", faults)
	}
}

// bootstrapAlone implements bootstrapOrJoin for the first server of a cluster, which has no join list. If that
// server has lost its data, the other members still connect to its address. It therefore waits invitationTime for
// such a connection, and joins their cluster instead of bootstrapping a second one.
func (c *cluster) bootstrapAlone(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case cluster := <-c.invited:
			c.log.Warn("this server has no data, but it was a member of a cluster; it is rejoining that cluster", "cluster", cluster)
			return c.setClusterID(cluster)
		case <-time.After(invitationTime):
		}
		if c.hasObjection([]discoveryInfo{c.ownDiscoveryInfo()}) {
			continue
		}
		if err := c.changeIdentity(func(id *identity) { id.FoundedEmpty = true }); err != nil {
			return err
		}
		return c.bootstrap(c.raft.Load(), []discoveryInfo{{ID: c.cfg.ID}})
	}
}

// invitationTime is how long a server without data and join list waits for members of an
// existing cluster. Members try to reach a lost one several times a second.
const invitationTime = time.Second

// A server that waits for others logs which ones it cannot reach after explainAfter,
// and then every explainEvery.
const (
	explainAfter = 5 * time.Second
	explainEvery = time.Minute
)

// discover calls the servers of the join list. If one of them belongs to a cluster that this server can join, it
// returns the ID of that cluster. Otherwise it returns the founders, sorted by ID: the servers without a cluster
// that have the same value of Expect, including this one. faults holds the errors of the failed calls.
//
// If the list has at least Expect entries and this server is not among them, discover returns no founders, because
// the listed servers would form a cluster without it.
func (c *cluster) discover(ctx context.Context) (founders []discoveryInfo, cluster string, faults error) {
	own := c.cfg.Cluster
	founders = []discoveryInfo{c.ownDiscoveryInfo()}
	isFounder := len(own.Join) < own.Expect || slices.Contains(own.Join, own.Advertise)
	for _, address := range c.peers.Resolve(ctx, own.Join) {
		limited, cancel := context.WithTimeout(ctx, reportTimeout)
		m, err := c.discoverOne(limited, address)
		cancel()
		switch {
		case errors.Is(err, peer.ErrTooOld):
			faults = err // it names the member, and ends the start
		case err != nil:
			c.noteRefusal(err)
			faults = errors.Join(faults, fmt.Errorf("%s: %w", address, err))
		case m.ID == c.cfg.ID:
			isFounder = true
		case m.Stranded && own.Expect > 1:
			c.survivors.Store(m.ID, m.Address)
		case m.Cluster != "":
			return nil, m.Cluster, nil
		case m.Expect == own.Expect && !slices.ContainsFunc(founders, func(f discoveryInfo) bool { return f.ID == m.ID }):
			founders = append(founders, m)
		}
	}
	if !isFounder {
		return nil, "", faults
	}
	slices.SortFunc(founders, func(a, b discoveryInfo) int { return strings.Compare(a.ID, b.ID) })
	return founders, "", faults
}

func (c *cluster) discoverOne(ctx context.Context, address string) (m discoveryInfo, err error) {
	text, err := c.peers.Call(ctx, address, callDiscover, nil)
	if err != nil {
		return m, err
	}
	err = json.Unmarshal(text, &m)
	return m, err
}

// adviseOn returns the advice for operators about a server of another cluster at address.
func (c *cluster) adviseOn(address string) string {
	if c.hasMemberAt(address) {
		return "the other server uses the address of a member of this cluster, so it is probably a member that has lost its data. Keep the data directory of this server. " +
			"Move the other server's data directory away, and start that server with --join"
	}
	return twoClusters
}

// twoClusters is the advice for servers of two clusters if it is not known which data is wanted.
const twoClusters = "each cluster has its own data. Compare the clusters with `rollcall export`, and choose one to keep. " +
	"First stop all servers of the other clusters, because an empty server joins any of them. Then move their data directories away, and start them with --join"

// noteOtherCluster is called when a member of another cluster has connected. Usually it only records a symptom.
//
// If the connection is for Raft messages, the other cluster has a member at this address. If this server also
// bootstrapped its own cluster without data and is still alone, it must be that member: it lost its data and was
// started before the others. It then bans its own directory and stops, so that clients do not use two registries.
func (c *cluster) noteOtherCluster(other peer.Identity, stream string) {
	if stream == raftStream && c.self.Load().FoundedEmpty && len(c.fsm.members.list()) <= 1 {
		c.ban(fmt.Sprintf("this server started a new cluster without data, but the member at %s expects this server in an existing cluster. "+
			"Move %s away and start this server with --join %s. Keep the data directories of the other members. "+
			"Anything that clients have stored in the new cluster stays in the moved directory. "+
			"To use that data, run `rollcall members recover --voters %s` on the moved directory",
			other.Address, filepath.Dir(c.cfg.Dir), other.Address, c.cfg.ID))
		return
	}
	text := fmt.Sprintf("the server at %s belongs to another cluster and keeps connecting; %s", other.Address, c.adviseOn(other.Address))
	c.symptoms.note(&c.symptoms.visitor, Symptom{SymptomOtherCluster, text})
}

// bootstrap writes the first configuration. All founders write the same one.
func (c *cluster) bootstrap(r *raft.Raft, founders []discoveryInfo) error {
	var servers []raft.Server
	for _, f := range founders {
		servers = append(servers, raft.Server{ID: raft.ServerID(f.ID), Address: raft.ServerAddress(f.ID)})
	}
	// With ErrCantBootstrap, another founder was faster and has already sent its log.
	if err := r.BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return err
	}
	// Store the cluster ID last. After a crash, a server with a cluster ID and no log would wait for a leader
	// instead of bootstrapping again.
	return c.setClusterID(founders[0].ID)
}
