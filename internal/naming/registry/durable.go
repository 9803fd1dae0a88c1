package registry

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// durableState is the part of a service that the durable log defines. It depends only on the
// log, so all servers that apply the same log have the same durable part. Readers see the
// service with its ephemeral instances, which can add clusters and determine its kind.
type durableState struct {
	info     *ServiceInfo
	clusters []*Cluster // sorted by name
	revision int64
	// instances counts the registrations of persistent instances.
	instances int
	// configured is true if somebody created or configured the service, so that it stays when it is empty.
	configured bool
}

func (svc *service) configured() bool { return svc.durable != nil && svc.durable.configured }

// changeDurable returns the durable part of a service for a change. It creates the part if
// there is none.
func (s *Store) changeDurable(svc *service, at command.Instant) *durableState {
	if svc.durable == nil {
		svc.durable = &durableState{info: s.blank[KindAny]}
	}
	svc.durable.revision = max(at.RevisionTime(), svc.durable.revision+1)
	return svc.durable
}

// addDurable records the registration of a persistent instance. known is true if the instance was persistent before.
func (s *Store) addDurable(svc *service, c *Register, known bool) {
	state := s.changeDurable(svc, c.At)
	if c.Kind != KindAny && state.info.Kind == KindAny && state.instances == 0 && !state.configured {
		state.info = s.withKind(state.info, c.Kind)
	}
	if findCluster(state.clusters, c.Instance.Cluster) == nil {
		state.clusters = withCluster(state.clusters, s.newCluster(c.Instance.Cluster))
	}
	if !known {
		state.instances++
	}
}

// releaseDurable records the removal of a persistent instance. Without any, the durable
// part of a service ends, unless somebody configured the service.
func (s *Store) releaseDurable(svc *service, at command.Instant) {
	state := s.changeDurable(svc, at)
	state.instances--
	if state.instances == 0 && !state.configured {
		svc.durable = nil
	}
}

// withKind returns settings with a kind.
func (s *Store) withKind(info *ServiceInfo, kind Kind) *ServiceInfo {
	if info.Kind == kind {
		return info
	}
	if !info.Set {
		return s.blank[kind]
	}
	next := *info
	next.Kind = kind
	return &next
}

// configure sets the settings of a service that a user chose. svc is nil if the service does
// not exist. Without a kind in info, the service keeps the kind of its ephemeral instances.
func (s *Store) configure(sh *shard, svc *service, key ServiceKey, info ServiceInfo, m Meta) {
	info.Set = true
	if svc == nil {
		svc = s.newService(sh, key, &info, m)
	} else {
		shown := &info
		if info.Kind == KindAny {
			shown = s.withKind(shown, svc.info.Kind)
		}
		s.setInfo(sh, svc, shown, m)
	}
	state := s.changeDurable(svc, m.At)
	state.info = &info
	state.configured = true
}

func (s *Store) setInfo(sh *shard, svc *service, info *ServiceInfo, m Meta) {
	detail := describeSettings(svc.info, info)
	svc.info = info
	s.emit(sh, Event{Kind: ServiceUpdated, At: m.At, Cause: m.Cause, Service: svc.key, Revision: svc.changed(&m), Detail: detail.Text, DetailCode: detail.Code})
}

// describeSettings names the settings that differ from those before, with their new values.
func describeSettings(before, after *ServiceInfo) (changes phrase.Phrase) {
	add := func(field, value string) {
		if changes.Text == "" {
			changes = phrase.New("service-setting", "%{field}s %{value}s", "{field}：{value}", field, value)
		} else {
			changes = phrase.New("service-settings", "%{cause}s, %{field}s %{value}s", "{cause}，{field}：{value}", changes, field, value)
		}
	}
	if before.ProtectThreshold != after.ProtectThreshold {
		add("protect threshold", strconv.FormatFloat(float64(after.ProtectThreshold), 'g', -1, 32))
	}
	if before.Disabled != after.Disabled {
		add("disabled", strconv.FormatBool(after.Disabled))
	}
	if before.Selector.Expression != after.Selector.Expression {
		add("selector", cmp.Or(after.Selector.Expression, SelectorNone))
	}
	if before.Metadata != after.Metadata {
		was := before.Metadata.Map()
		is := after.Metadata.Map()
		var keys []string
		for key, value := range is {
			if old, ok := was[key]; !ok || old != value {
				keys = append(keys, key+"="+value)
			}
			delete(was, key)
		}
		for key := range was {
			keys = append(keys, key+"-")
		}
		slices.Sort(keys)
		add("metadata", strings.Join(keys, " "))
	}
	if len(changes.Text) > maxDetail {
		changes.Text = strings.ToValidUTF8(changes.Text[:maxDetail], "") + "…"
	}
	return changes
}

// maxDetail limits the description of changed settings, in bytes.
const maxDetail = 200

// configureCluster sets the settings of a cluster that a user chose. It creates the service
// if it does not exist.
func (s *Store) configureCluster(sh *shard, key ServiceKey, cluster *Cluster, m Meta) {
	svc := sh.services[key]
	if svc == nil {
		svc = s.newService(sh, key, s.blank[KindAny], m)
	}
	state := s.changeDurable(svc, m.At)
	state.clusters = withCluster(state.clusters, cluster)
	state.configured = true
	svc.clusters = withCluster(svc.clusters, cluster)
	s.emit(sh, Event{
		Kind: ClusterUpdated, At: m.At, Cause: m.Cause, Service: svc.key,
		Revision: svc.changed(&m), Detail: cluster.Name,
	})
}

// removeDurable removes the durable state of a service: its settings, overrides and
// persistent instances. If it has ephemeral instances, they and the service stay.
func (s *Store) removeDurable(sh *shard, svc *service, m Meta) {
	for _, r := range slices.Clone(svc.records) {
		if h := r.ownershipOfKind(OwnerDurable); h != nil {
			s.release(sh, r, m, h.owner())
		}
	}
	svc.durable = nil
	if len(svc.records) == 0 {
		s.dropService(sh, svc, m)
		return
	}
	for _, c := range svc.clusters {
		svc.clusters = withCluster(svc.clusters, s.newCluster(c.Name))
	}
	s.setInfo(sh, svc, s.blank[svc.info.Kind], m)
}

func compareCluster(c *Cluster, name string) int { return strings.Compare(c.Name, name) }

// findCluster returns the cluster of a name from a sorted list, nil when there is none.
func findCluster(list []*Cluster, name string) *Cluster {
	if i, ok := slices.BinarySearchFunc(list, name, compareCluster); ok {
		return list[i]
	}
	return nil
}

// withCluster returns a copy of a sorted list with a cluster added or replaced. Views
// and snapshots share the list.
func withCluster(list []*Cluster, c *Cluster) []*Cluster {
	i, ok := slices.BinarySearchFunc(list, c.Name, compareCluster)
	next := slices.Clone(list)
	if ok {
		next[i] = c
		return next
	}
	return slices.Insert(next, i, c)
}
