package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// discovery is the result of one round in which a server without data calls the others.
type discovery struct {
	// cluster is the ID of a cluster that this server can join. If it is set, the other fields do not matter.
	cluster string
	// founders are the servers without a cluster that have the same value of Expect, including this one, sorted by
	// ID. There are none if this server is an extra one; see [cluster.isExtra].
	founders []discoveryInfo
	// survivors are the addresses of members of a cluster that cannot be joined now.
	survivors []string
	// missing are the addresses in the join list at which no founder or survivor has answered, and faults says why.
	missing []string
	faults  error
}

// discover calls the servers of the join list, and then the known survivors.
func (c *cluster) discover(ctx context.Context) (found discovery) {
	own := c.cfg.Cluster
	var others []discoveryInfo
	addresses := c.peers.Resolve(ctx, own.Join)
	isListed := slices.Contains(own.Join, own.Advertise) || slices.Contains(addresses, own.Advertise)
	for _, address := range addresses {
		limited, cancel := context.WithTimeout(ctx, reportTimeout)
		m, err := c.discoverOne(limited, address)
		cancel()
		switch {
		case errors.Is(err, peer.ErrTooOld):
			found.faults = err // it names the member, and ends the start
			continue
		case err != nil:
			c.noteRefusal(err)
		case m.ID == c.cfg.ID:
			isListed = true
		case m.Stranded && own.Expect > 1:
			c.survivors.Store(m.ID, m.Address)
		case m.Cluster != "":
			return discovery{cluster: m.Cluster}
		case m.Expect != own.Expect && own.Expect > 1:
			err = fmt.Errorf("its bootstrap-expect is %d, not %d", m.Expect, own.Expect)
		case !slices.ContainsFunc(others, func(f discoveryInfo) bool { return f.ID == m.ID }):
			others = append(others, m)
		}
		if err != nil {
			found.missing = append(found.missing, address)
			found.faults = errors.Join(found.faults, fmt.Errorf("%s: %w", address, err))
		}
	}
	c.isListed.Store(isListed)
	if own.Expect > 1 {
		found.cluster = c.askSurvivors(ctx)
	}
	present := append(others, c.ownDiscoveryInfo()) // read last, so that it has the latest callers
	found.survivors = survivorsOf(present)
	if isListed || !c.isExtra(addresses, others) {
		slices.SortFunc(present, func(a, b discoveryInfo) int { return strings.Compare(a.ID, b.ID) })
		found.founders = present
	}
	return found
}

// isExtra reports whether the servers of the join list would form a cluster without this one, which is not listed.
// addresses is the resolved list, and others are the founders in it.
//
// A name with several addresses may stand for several servers or for one. So the addresses count only if a listed
// server is in its own list. Otherwise each server may list just the others, and none would bootstrap.
func (c *cluster) isExtra(addresses []string, others []discoveryInfo) bool {
	own := c.cfg.Cluster
	return len(own.Join) >= own.Expect ||
		countHosts(addresses) >= own.Expect && slices.ContainsFunc(others, func(f discoveryInfo) bool { return f.Listed })
}

// countHosts counts the addresses of the more common IP version, because a host may have one of each.
func countHosts(addresses []string) int {
	six := 0
	for _, address := range addresses {
		if strings.HasPrefix(address, "[") {
			six++
		}
	}
	return max(six, len(addresses)-six)
}

// askSurvivors returns the ID of a survivor's cluster if this server can join it now, or "". It forgets each
// survivor at whose address a server without a cluster answers.
func (c *cluster) askSurvivors(ctx context.Context) string {
	ids := map[string][]any{} // by address
	var addresses []string
	for id, value := range c.survivors.Range {
		address := value.(string)
		if ids[address] == nil {
			addresses = append(addresses, address)
		}
		ids[address] = append(ids[address], id)
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var cluster atomic.Value
	search(ctx, addresses, func(ctx context.Context, address string) bool {
		m, err := c.discoverOne(ctx, address)
		if err != nil || m.Stranded {
			return false
		}
		if m.Cluster != "" {
			cluster.Store(m.Cluster)
			return true
		}
		for _, id := range ids[address] {
			c.survivors.CompareAndDelete(id, address) // it may have called from a new address meanwhile
		}
		return false
	})
	id, _ := cluster.Load().(string)
	return id
}

// survivorsOf returns the addresses of the survivors that any founder knows, except addresses that a founder has
// now. A survivor stays in the list while it is down, because it may only be stopped for `rollcall members recover`.
func survivorsOf(founders []discoveryInfo) (addresses []string) {
	for _, f := range founders {
		addresses = append(addresses, f.Survivors...)
	}
	slices.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(address string) bool {
		return slices.ContainsFunc(founders, func(f discoveryInfo) bool { return f.Address == address })
	})
}

func (c *cluster) discoverOne(ctx context.Context, address string) (m discoveryInfo, err error) {
	text, err := c.peers.Call(ctx, address, callDiscover, nil)
	if err != nil {
		return m, err
	}
	err = json.Unmarshal(text, &m)
	return m, err
}

// A server that waits for others logs the reasons after explainAfter, and then every explainEvery.
const (
	explainAfter = 5 * time.Second
	explainEvery = time.Minute
)

// waitLog logs for whom a server without data waits.
type waitLog struct {
	*cluster
	warnAt  time.Time // when the next explanation is due
	awaited string    // the missing addresses or the seeder that were last logged
}

func (w *waitLog) forSeeder(id string) {
	if id != w.awaited {
		w.log.Info("waiting for the member that loads the initial data of the cluster", "member", id)
		w.awaited = id
	}
}

// forMembers logs the missing servers whenever they change, and explains a long wait.
func (w *waitLog) forMembers(found discovery) {
	own := w.cfg.Cluster
	if awaited := fmt.Sprint(found.missing); awaited != w.awaited {
		w.log.Info("waiting for other members", "missing", found.missing, "join", own.Join, "expected", own.Expect, "present", len(found.founders))
		w.awaited = awaited
	}
	if time.Now().Before(w.warnAt) {
		return
	}
	w.warnAt = time.Now().Add(explainEvery)
	switch {
	case len(found.survivors) > 0:
		w.log.Error("still waiting for a leader from which this server can copy the cluster's data",
			"advice", keepSurvivors+". "+forgetSurvivors, "survivors", found.survivors, "join", own.Join)
	case found.faults != nil && own.Expect > 1:
		w.log.Warn("still waiting: a new cluster needs more servers. Start the missing ones, with the same bootstrap-expect. "+
			"Do not lower that number if one of them may have data, because the others would form a second cluster",
			"missing", found.missing, "expected", own.Expect, "present", len(found.founders), "err", found.faults)
	case found.faults != nil:
		w.log.Warn("still waiting: some servers in the join list cannot be reached or refuse this server", "missing", found.missing, "err", found.faults)
	case own.Expect <= 1:
		w.log.Warn("still waiting: no running cluster was found in the join list. To form a new cluster, start one server without join, "+
			"or give all servers their number as bootstrap-expect", "join", own.Join)
	case len(found.founders) == 0:
		w.log.Warn("still waiting: this server is not in its join list, so it joins when the listed servers have formed a cluster. Their logs say what they wait for",
			"join", own.Join)
	default:
		w.log.Warn("still waiting: no running cluster was found in the join list. "+
			"To form a new cluster, start more servers with the same bootstrap-expect, and list them in join",
			"join", own.Join, "expected", own.Expect, "present", len(found.founders))
	}
}

// forgetSurvivors is the way out for servers that wait for survivors that no longer exist.
const forgetSurvivors = "If the survivors are lost too, restart all waiting servers"
