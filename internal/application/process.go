package application

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Part has the facts about one registration that decide which process it belongs to.
type Part struct {
	App  Key
	IP   string // canonical
	Port int32
	// Connection is the [registry.ClientID.Hash] of the gRPC client that has registered it, or 0.
	Connection uint64
	// IsRelayed is true if a mirror or a controller has registered it for somebody else.
	IsRelayed bool
	IsDubbo   bool
}

// PartOf describes a registration. client is empty unless a connection owns the instance.
func PartOf(service registry.ServiceKey, instance *registry.Instance, client registry.ClientID) Part {
	p := ownPart(service, instance, client)
	p.IsRelayed = instance.IsCopy()
	return p
}

// ownPart is [PartOf] without IsRelayed, which takes a search of the whole metadata.
func ownPart(service registry.ServiceKey, instance *registry.Instance, client registry.ClientID) Part {
	return Part{
		App: OfInstance(service, instance), IP: registry.CanonicalIP(instance.IP), Port: instance.Port, Connection: client.Hash(),
		IsDubbo: IsDubbo(service, instance),
	}
}

// bond is something that only the parts of one process at an IP address have in common.
type bond struct {
	app        Key
	port       int32
	connection uint64
}

// clientBond returns what identifies the client of a part: its connection, or else its port.
func (p *Part) clientBond() (b bond, ok bool) {
	if p.Connection != 0 {
		return bond{connection: p.Connection}, !p.IsRelayed
	}
	return bond{port: p.Port}, !p.IsRelayed
}

// HasSameClient reports whether one client has registered both parts for itself.
func (p *Part) HasSameClient(other *Part) bool {
	mine, isOwn := p.clientBond()
	theirs, isTheirOwn := other.clientBond()
	return isOwn && isTheirOwn && mine == theirs && p.IP == other.IP
}

// Group decides what a process is. It returns a number for each part. The parts of one process have the same
// number, which is the index of the first of them.
//
// Parts at one IP address are one process if:
//
//   - one connection has registered them, unless it registers for several IP addresses;
//   - they have one port and no connection, like those of an HTTP client;
//   - they have one application and one port; or
//   - they are the only Dubbo side and the only other side of an application there. Spring and Dubbo each
//     have a connection of their own.
func Group(parts []Part) []int {
	if len(parts) == 0 {
		return nil
	}
	g := grouping{parts: parts, first: make([]int, len(parts)), spread: spreadConnections(parts)}
	byHost := map[string][]int{}
	for i := range parts {
		g.first[i] = i
		host := byHost[parts[i].IP]
		if n := len(host); n > 0 && parts[host[n-1]] == parts[i] { // as are most interfaces of a Dubbo process
			g.first[i] = host[n-1]
			continue
		}
		byHost[parts[i].IP] = append(host, i)
	}
	for _, host := range byHost {
		if len(host) > 1 {
			g.joinByBonds(host)
			g.joinSides(host)
		}
	}
	for i := range parts {
		g.first[i] = g.find(i)
	}
	return g.first
}

// spreadConnections returns the connections that register for several IP addresses.
func spreadConnections(parts []Part) map[uint64]bool {
	spread := map[uint64]bool{}
	addresses := map[uint64]string{}
	for i := range parts {
		p := &parts[i]
		if p.Connection == 0 {
			continue
		}
		if ip, isKnown := addresses[p.Connection]; !isKnown {
			addresses[p.Connection] = p.IP
		} else if ip != p.IP {
			spread[p.Connection] = true
		}
	}
	return spread
}

// grouping is a union-find structure. Each part refers to an earlier part of its process, or to itself.
type grouping struct {
	parts  []Part
	first  []int
	spread map[uint64]bool
}

func (g *grouping) find(i int) int {
	for g.first[i] != i {
		g.first[i] = g.first[g.first[i]]
		i = g.first[i]
	}
	return i
}

func (g *grouping) join(a, b int) {
	a = g.find(a)
	b = g.find(b)
	g.first[max(a, b)] = min(a, b)
}

func (g *grouping) joinByBonds(host []int) {
	bound := map[bond]int{}
	bind := func(b bond, i int) {
		if other, ok := bound[b]; ok {
			g.join(other, i)
		}
		bound[b] = i
	}
	for _, i := range host {
		p := &g.parts[i]
		bind(bond{app: p.App, port: p.Port}, i)
		if b, ok := p.clientBond(); ok && !g.spread[p.Connection] {
			bind(b, i)
		}
	}
}

// joinSides joins the processes of each application that has two at a host, if one has only ports of Dubbo and the other
// has none. The two often register in different groups.
func (g *grouping) joinSides(host []int) {
	const dubbo, other = 1, 2
	isDubboPort := map[int32]bool{}
	for _, i := range host {
		if g.parts[i].IsDubbo {
			isDubboPort[g.parts[i].Port] = true
		}
	}
	if len(isDubboPort) == 0 {
		return
	}
	kinds := map[int]int{}
	for _, i := range host {
		if isDubboPort[g.parts[i].Port] {
			kinds[g.find(i)] |= dubbo
		} else {
			kinds[g.find(i)] |= other
		}
	}
	sides := map[Key][]int{}
	for _, i := range host {
		key := Key{Namespace: g.parts[i].App.Namespace, Name: g.parts[i].App.Name}
		if len(sides[key]) <= 2 && !slices.Contains(sides[key], g.find(i)) {
			sides[key] = append(sides[key], g.find(i))
		}
	}
	for _, found := range sides {
		if len(found) == 2 && min(kinds[found[0]], kinds[found[1]]) == dubbo && max(kinds[found[0]], kinds[found[1]]) == other {
			g.join(found[0], found[1])
		}
	}
}

// Process is one running program, with all that it has registered.
type Process struct {
	IP string // canonical
	// Ports is sorted.
	Ports         []int32
	Registrations []Registration
}

// Registration is an instance of a process.
type Registration struct {
	// App is what [OfInstance] says, unless the name of another instance takes precedence; see [Overrules].
	App      Key
	Service  registry.ServiceKey
	Instance *registry.Instance
	// Client is empty unless the first owner is a connection.
	Client registry.ClientID
	// IsRenamed is true if App comes from another instance.
	IsRenamed bool
}

// Processes groups instances by process. all is what [registry.Store.EachOwnership] gives, in its order. It should
// have all IP addresses, because only those show that a connection registers for others. Instances that do not
// count for an application are left out; see [Provides].
func Processes(all []registry.Ownership) []Process {
	parts, partOf := distinctParts(all)
	firsts := Group(parts)
	sizes := make([]int, len(parts)) // by the first part
	for _, n := range partOf {
		if n != noPart {
			sizes[firsts[n]]++
		}
	}
	var processes []Process
	index := make([]int, len(parts)) // into processes, by the first part
	for n, first := range firsts {
		if n == first {
			index[n] = len(processes)
			processes = append(processes, Process{IP: parts[n].IP, Registrations: make([]Registration, 0, sizes[n])})
		}
	}
	for i, n := range partOf {
		if n == noPart || IsFurtherOwner(all, i) {
			continue
		}
		p := &processes[index[firsts[n]]]
		if last := len(p.Ports) - 1; last < 0 || p.Ports[last] != parts[n].Port {
			p.Ports = append(p.Ports, parts[n].Port)
		}
		o := &all[i]
		p.Registrations = append(p.Registrations, Registration{App: parts[n].App, Service: o.Service, Instance: o.Instance, Client: o.Owner.Client})
	}
	for i := range processes {
		p := &processes[i]
		slices.Sort(p.Ports)
		p.Ports = slices.Compact(p.Ports)
		p.chooseNames()
	}
	return processes
}

// IsFurtherOwner reports whether all[i] repeats the instance before it. [Processes] lists an instance only for its first owner.
func IsFurtherOwner(all []registry.Ownership, i int) bool {
	return i > 0 && all[i].Instance == all[i-1].Instance
}

// noPart stands for an instance that does not count for an application.
const noPart = -1

// distinctParts returns the parts of all, and for each ownership the index of its part, or [noPart]. Equal registrations
// that follow each other on a connection share a part, as do most interfaces of a Dubbo process. Such a part is relayed
// only if all of them are.
func distinctParts(all []registry.Ownership) (parts []Part, partOf []int) {
	partOf = make([]int, len(all))
	latest := map[uint64]int{} // by connection
	for i := range all {
		o := &all[i]
		if !Provides(o.Service, o.Instance) {
			partOf[i] = noPart
			continue
		}
		p := ownPart(o.Service, o.Instance, o.Owner.Client)
		n, isKnown := latest[p.Connection]
		if isKnown {
			p.IsRelayed = parts[n].IsRelayed
		}
		if !isKnown || parts[n] != p {
			n = len(parts)
			latest[p.Connection] = n
			p.IsRelayed = true
			parts = append(parts, p)
		}
		parts[n].IsRelayed = parts[n].IsRelayed && o.Instance.IsCopy()
		partOf[i] = n
	}
	return parts, partOf
}

// ProcessesAt returns the processes that have a port at an IP address, or all processes there if port is 0.
func ProcessesAt(all []registry.Ownership, ip string, port int32) []Process {
	ip = registry.CanonicalIP(ip)
	return slices.DeleteFunc(Processes(all), func(p Process) bool {
		return p.IP != ip || port != 0 && !slices.Contains(p.Ports, port)
	})
}

// Overrules reports whether an application that the metadata of an instance names replaces that of another instance of its process.
// A name from the metadata takes precedence over the name of a service, within one namespace and group.
func Overrules(app, other Key, otherService string) bool {
	return other.Name == otherService && app.Namespace == other.Namespace && app.Group == other.Group
}

func (p *Process) chooseNames() {
	if !slices.ContainsFunc(p.Registrations, func(r Registration) bool { return r.App.Name == r.Service.Name }) {
		return // only the name of a service can be overruled
	}
	var named []Registration // one for each name from metadata
	for _, r := range p.Registrations {
		isNew := r.App.Name != r.Service.Name && !slices.ContainsFunc(named, func(n Registration) bool { return n.App == r.App })
		if isNew && len(named) < maxNames {
			named = append(named, r)
		}
	}
	slices.SortFunc(named, func(a, b Registration) int { return cmp.Compare(a.App.Name, b.App.Name) })
	for i := range p.Registrations {
		r := &p.Registrations[i]
		if slices.ContainsFunc(named, func(n Registration) bool { return n.App == r.App }) {
			continue
		}
		winner := slices.IndexFunc(named, func(n Registration) bool { return Overrules(n.App, r.App, r.Service.Name) })
		if winner >= 0 {
			r.App = named[winner].App
			r.IsRenamed = true
		}
	}
}

// maxNames limits the names from metadata that are compared within one process.
const maxNames = 16
