package judge

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A client in a network in maintenance, such as a developer's laptop, gets no calls, and starts and stops at will. It
// is evidence neither for nor against a version, so tallies leave it out.

// maxFromHost limits the instances that are linked to the address from which they were registered. An address with that
// many is a gateway, and links none.
const maxFromHost = 64

// Traffic says whether the instances of a listener get calls. Both fields are false if it has none.
type Traffic struct {
	// IsOut is true if all of them are out of traffic, and InNetwork if all are in networks in maintenance.
	IsOut, InNetwork bool
}

// TrafficOf describes the instances of a listener, given the namespace of its configuration, the address that it
// reports, and its application, which may be empty.
func (j *Judge) TrafficOf(namespace, ip, name string) Traffic {
	return j.traffic(ownInstances(j.instancesOfHost(registry.CanonicalIP(ip)).where(isRegistered), namespace, name))
}

func (j *Judge) traffic(instances byAddress) Traffic {
	t := Traffic{IsOut: len(instances) > 0, InNetwork: len(instances) > 0}
	for _, inst := range instances {
		inNetwork := j.isCoveredByNetwork(inst)
		t.InNetwork = t.InNetwork && inNetwork
		t.IsOut = t.IsOut && (inNetwork || !inst.Up && (inst.Left == nil || !inst.Left.IsLoss()))
	}
	return t
}

func (j *Judge) isCoveredByNetwork(inst *instance) bool {
	return !inst.Up && j.HasNetworkMark != nil && j.HasNetworkMark(inst.app.Key.Namespace, inst.IP)
}

// instancesOfHost returns the instances at an address, and those that were registered from it, such as at a Docker
// bridge. The result is not sorted, and is valid until the next change.
func (j *Judge) instancesOfHost(ip string) byAddress {
	if others := j.registeredFrom[ip]; len(others) > 0 && len(others) < maxFromHost {
		all := slices.Clone(j.hosts.at(ip))
		for _, link := range others {
			all = append(all, link.inst)
		}
		return all
	}
	return j.hosts.at(ip)
}

// ownInstances narrows the instances of a host to those of an application, or to a namespace if name is empty. Other
// namespaces count only if the application has no instance in this one: it may keep its configurations apart.
func ownInstances(instances byAddress, namespace, name string) byAddress {
	inNamespace := func(inst *instance) bool { return inst.app.Key.Namespace == namespace }
	if name == "" {
		return instances.where(inNamespace)
	}
	named := instances.where(func(inst *instance) bool { return inst.app.Key.Name == name })
	if own := named.where(inNamespace); len(own) > 0 {
		return own
	}
	return named
}

// instancesOfListener returns the instances of a listener, among those that isThere selects.
func (j *Judge) instancesOfListener(l *Listen, isThere func(*instance) bool) byAddress {
	name, _ := application.OfClient(j.clientAt(l.IP, l.App, l.DataIDs, isThere))
	return ownInstances(j.instancesOfHost(l.IP).where(isThere), l.Key.Namespace, name)
}

// hasFailedInTraffic reports whether a listener has lost an available instance since it got its content. That remains
// evidence if its network goes into maintenance afterwards.
func (j *Judge) hasFailedInTraffic(l *Listen) bool {
	own := j.instancesOfListener(l, func(inst *instance) bool { return mayBeProcessOf(inst, l) })
	return slices.ContainsFunc(own, func(inst *instance) bool {
		d := inst.Left
		return d != nil && (d.How != Stopped || d.WasAwaited && l.hasLeft())
	})
}

// sourceLink is an instance with the latest connection that has registered it from some address.
type sourceLink struct {
	inst   *instance
	client uint64 // see [registry.ClientID.Hash]
}

// isStale reports whether the instance has gone, or newer connections have replaced that of the link.
func (l sourceLink) isStale() bool {
	for c := l.inst.Clients; c != nil; c = c.Earlier {
		if c.Hash == l.client {
			return !isRegistered(l.inst)
		}
	}
	return true
}

// noteSource links an instance to the address of the connection that has registered it, if the two differ.
func (j *Judge) noteSource(inst *instance, c *Change) {
	from := registry.CanonicalIP(c.Client.Address())
	if from == "" || from == inst.IP {
		return
	}
	list := j.registeredFrom[from]
	link := sourceLink{inst: inst, client: c.Client.Hash()}
	if n := slices.IndexFunc(list, func(have sourceLink) bool { return have.inst == inst }); n >= 0 {
		list[n] = link
	} else if len(list) < maxFromHost && !c.Instance.IsCopy() {
		j.registeredFrom[strings.Clone(from)] = append(list, link)
	}
}

func (j *Judge) sweepSources() {
	for from, list := range j.registeredFrom {
		j.registeredFrom[from] = slices.DeleteFunc(list, sourceLink.isStale)
		if len(j.registeredFrom[from]) == 0 {
			delete(j.registeredFrom, from)
		}
	}
}

// updateNetwork sets l.InNetwork. It keeps the value if no instance of the listener is known, because a program that
// shuts down deregisters first.
func (j *Judge) updateNetwork(l *Listen) {
	if !l.InNetwork && !slices.ContainsFunc(j.instancesOfHost(l.IP), j.isCoveredByNetwork) {
		return
	}
	isThere := func(inst *instance) bool { return isRegistered(inst) || l.Left != 0 && inst.ranAt(l.Left-returnTime) }
	if own := j.instancesOfListener(l, isThere); len(own) > 0 && j.HasNetworkMark != nil {
		l.InNetwork = j.traffic(own).InNetwork && !j.hasFailedInTraffic(l)
	}
}

// skipNetworks removes the listeners in networks in maintenance from the result of [Judge.listensSince], and returns the
// rest. Those of them that hasVersion selects are excused if they have ended.
func (n *counter) skipNetworks(listens []*Listen, hasVersion func(*Listen) bool) []*Listen {
	skipped := map[clientKey][]*Listen{}
	var clients []clientKey // those of skipped, in a repeatable order
	for i, l := range slices.Backward(listens) {
		client := clientKey{l.IP, l.App}
		if n.goneAt(l) == 0 {
			n.updateNetwork(l)
		} else if i+1 < len(listens) && listens[i+1].InNetwork && client == (clientKey{listens[i+1].IP, listens[i+1].App}) {
			// Without its successors, a worker that ended before the maintenance would seem to have failed.
			l.InNetwork = l.InNetwork || !n.hasFailedInTraffic(l)
		}
		if !l.InNetwork || !hasVersion(l) {
			continue
		}
		if l.Changed {
			n.tally.InNetwork++
		}
		if skipped[client] == nil {
			clients = append(clients, client)
		}
		skipped[client] = append(skipped[client], l)
	}
	for _, client := range clients {
		slices.Reverse(skipped[client])
		for _, f := range n.endsAmong(skipped[client]) {
			n.excuse(f, wasInNetwork)
		}
	}
	return slices.DeleteFunc(listens, func(l *Listen) bool { return l.InNetwork })
}
