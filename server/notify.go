package server

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/notify"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

// NotifyTarget is a webhook or chat that is told of problems and changes; see Config.Notify.
type NotifyTarget = notify.Target

// newNotifier returns the sender of notifications.
func (s *Server) newNotifier(c *cores, monitor *detect.Monitor) (*notify.Notifier, error) {
	if err := s.cfg.Notify.CheckFiles(); err != nil {
		return nil, err
	}
	self := func() string { return c.members.Self().Address() }
	return notify.New(s.cfg.Notify, notify.Deps{
		State: c.notifyState, Log: c.taskLog(), Versions: c.configs, Self: self, Logger: s.logger,
		Others: c.others(), InForce: c.inForce.targetNames, Site: c.inForce.namedSite, NamespaceName: c.namespaceName,
		Names: func() notify.Names { return c.namesInUse(monitor) },
		Problems: func() notify.View {
			list := monitor.List()
			return notify.View{Open: list.Problems, Ends: list.Ends, Settled: list.Settled, IsMember: c.isMember}
		},
		ConsoleURL: func() string {
			if c.tls != nil {
				return "https://" + s.ownAddress() + "/"
			}
			return "http://" + s.ownAddress() + "/"
		},
	}), nil
}

// namesInUse returns the names that filters can match. After a restart, the monitor remembers the applications that
// have not registered again yet, and so their namespaces.
func (c *cores) namesInUse(monitor *detect.Monitor) notify.Names {
	var applications []application.Key
	names := map[string]string{registry.DefaultNamespace: registry.DefaultNamespace}
	for _, app := range monitor.Census() {
		applications = append(applications, app.Key)
		names[app.Key.Namespace] = app.Key.Namespace
	}
	for _, id := range slices.AppendSeq(c.core.ServiceNamespaces(), maps.Keys(c.configs.Counts())) {
		names[id] = id
	}
	for _, n := range c.core.Namespaces() {
		names[n.ID] = n.Name
	}
	return notify.Names{Namespaces: names, Applications: applications}
}

// namespaceName returns the display name of a namespace, followed by its ID if the name could mean another namespace.
func (c *cores) namespaceName(id string) string {
	n, _ := c.core.NamespaceByID(id)
	isNamesake := func(other registry.Namespace) bool {
		return other.ID != id && (other.Name == n.Name || other.ID == n.Name)
	}
	switch {
	case n.Name == "" || n.Name == id:
		return id
	case slices.ContainsFunc(c.core.Namespaces(), isNamesake):
		return n.Name + " (" + id + ")"
	}
	return n.Name
}

// isMember reports whether a member has an address for the other members.
func (c *base) isMember(address string) bool {
	return c.log.IsClustered() && slices.ContainsFunc(c.log.Members(), func(m consensus.MemberStatus) bool { return m.Address == address })
}
