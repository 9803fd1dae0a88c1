package transfer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// listServices returns the services of the source that are in the namespaces.
func (r *run) listServices(ctx context.Context, namespaces []string) (map[rollcall.Service]int, error) {
	all := make(map[rollcall.Service]int)
	for _, namespace := range namespaces {
		counts, err := r.from.Counts(ctx, namespace)
		if err := r.tolerate(KindService, namespace+"/*", err); err != nil {
			return nil, err
		}
		maps.Copy(all, counts)
	}
	return all, nil
}

func (r *run) services(ctx context.Context, namespaces []string) error {
	theirs, err := r.listServices(ctx, namespaces)
	if err != nil {
		return err
	}
	err = each(ctx, r, "services", serviceWorkers, slices.Collect(maps.Keys(theirs)), func(ctx context.Context, name rollcall.Service) error {
		return r.tolerate(KindService, name.String(), r.service(ctx, name, theirs[name]))
	})
	if err != nil || r.Mode != Verify {
		return err
	}
	if err := r.extraServices(ctx, namespaces, theirs); err != nil {
		return err
	}
	return r.httpSubscribers(ctx)
}

// service compares a service. Probes come before instances, which would otherwise be probed in the
// wrong way.
func (r *run) service(ctx context.Context, name rollcall.Service, instances int) error {
	theirs, err := r.from.Service(ctx, name)
	if theirs == nil && err == nil && instances > 0 {
		r.leaveOut(KindService, name.String(), "the source lists this service with instances, but cannot find it by name; the real name may contain @@")
	}
	if theirs == nil { // Nacos removes empty services at any time
		return err
	}
	if err := r.leaveOutUnlisted(ctx, name, len(theirs.Instances), instances); err != nil {
		return err
	}
	r.count(KindService, 1)
	r.count(KindCluster, len(theirs.Clusters))
	ours, err := r.to.Service(ctx, name)
	if err != nil {
		return err
	}
	exists := ours != nil
	if !exists && r.Mode != Verify && !r.overwrites(Services) && (!comesWithClients(theirs) || !theirs.Equal(admin.Settings{})) {
		isDeleted, err := r.deletions().HasService(ctx, name)
		if err != nil {
			return err
		}
		if isDeleted {
			r.leaveOut(KindService, name.String(), r.whyDeleted(Services))
			return nil
		}
	}
	ours = cmp.Or(ours, &admin.Service{})
	if !theirs.Equal(ours.Settings) || !exists && !comesWithClients(theirs) {
		item := Item{KindService, name.String(), missing}
		if exists {
			item.Detail = "differs in protect threshold, metadata or selector"
		}
		if err := r.mendSettings(Services, item, !ours.Equal(admin.Settings{}), func() error { return r.to.PutService(ctx, name, theirs.Settings, exists) }); err != nil {
			return err
		}
	}
	for _, c := range theirs.Clusters {
		have := admin.DefaultCluster(c.Name)
		if n := slices.IndexFunc(ours.Clusters, func(o admin.Cluster) bool { return o.Name == c.Name }); n >= 0 {
			have = ours.Clusters[n]
		}
		if !c.Equal(have) {
			item := Item{KindCluster, name.String() + " " + c.Name, "differs in probe or metadata"}
			if err := r.mendSettings(Services, item, !have.Equal(admin.DefaultCluster(c.Name)), func() error { return r.to.PutCluster(ctx, name, c) }); err != nil {
				return err
			}
		}
	}
	if err := r.instances(ctx, name, theirs.Instances, ours.Instances); err != nil || r.Mode != Verify {
		return err
	}
	for _, i := range ours.Instances {
		same := func(o rollcall.Instance) bool { return o.IP == i.IP && o.Port == i.Port && o.Cluster == i.Cluster }
		if !i.Ephemeral && !slices.ContainsFunc(theirs.Instances, same) {
			r.extraInstance(name, &i)
		}
	}
	return r.subscribers(ctx, name)
}

// extraInstance reports a persistent instance that only the target has.
func (r *run) extraInstance(name rollcall.Service, i *rollcall.Instance) {
	if !admin.IsCopy(i) {
		r.extra(KindInstance, instanceName(name, i))
		return
	}
	deregister := cmdline.Format("deregister", []string{"-n", name.Namespace, "-g", name.Group, "--cluster", i.Cluster}, name.Name, i.Addr())
	r.leaveOut(KindInstance, instanceName(name, i), fmt.Sprintf("the instance was copied earlier, but %s no longer has it. Clients that move to Rollcall would still see the copy. `%s` removes it", r.from.Name, deregister))
}

// extraServices reports the persistent instances of the services that only the target has. Nacos
// removes a service with its last instance.
func (r *run) extraServices(ctx context.Context, namespaces []string, theirs map[rollcall.Service]int) error {
	var names []rollcall.Service
	for _, namespace := range namespaces {
		ours, err := r.to.Counts(ctx, namespace)
		if err := r.tolerate(KindService, namespace+"/*", err); err != nil {
			return err
		}
		for name, instances := range ours {
			if _, listed := theirs[name]; !listed && instances > 0 {
				names = append(names, name)
			}
		}
	}
	return each(ctx, r, "services of "+r.to.Name, workers, names, func(ctx context.Context, name rollcall.Service) error {
		instances, err := r.to.Instances(ctx, name)
		for n := range instances {
			if !instances[n].Ephemeral {
				r.extraInstance(name, &instances[n])
			}
		}
		return r.tolerate(KindService, name.String(), err)
	})
}

// leaveOutUnlisted reports instances that the source counts but does not list. It counts them again,
// because instances may have left since they were counted.
func (r *run) leaveOutUnlisted(ctx context.Context, name rollcall.Service, listed, counted int) error {
	if listed >= counted {
		return nil
	}
	n, err := r.from.Unlisted(ctx, name, listed)
	if n > 0 {
		r.leaveOut(KindInstance, name.String(), fmt.Sprintf("r-nacos does not list disabled instances, and this service has %d; enable them, or register them in Rollcall", n))
	}
	return err
}

// mendSettings is like mend, but keeps settings of the target that are not the defaults. No server
// records who made them, so they may be an operator's.
func (r *run) mendSettings(part string, item Item, customized bool, fix func() error) error {
	if customized && !r.overwrites(part) {
		r.leaveOut(item.Kind, item.Name, item.Detail+", and has its own settings in "+r.to.Name+"; --overwrite-only "+part+" replaces them")
		return nil
	}
	return r.mend(item, fix)
}

// comesWithClients reports whether a service exists only because running clients have registered.
// An import does not create it, since it would then stay for good.
func comesWithClients(s *admin.Service) bool {
	return len(s.Instances) > 0 &&
		!slices.ContainsFunc(s.Instances, func(i rollcall.Instance) bool { return !i.Ephemeral }) &&
		!slices.ContainsFunc(s.Clusters, func(c admin.Cluster) bool { return !c.Equal(admin.DefaultCluster(c.Name)) })
}

func instanceName(service rollcall.Service, i *rollcall.Instance) string {
	return service.String() + " " + i.Addr() + "/" + i.Cluster
}

func (r *run) instances(ctx context.Context, name rollcall.Service, theirs, ours []rollcall.Instance) error {
	listed := make(map[string]*rollcall.Instance, len(ours))
	for n := range ours {
		listed[instanceName(name, &ours[n])] = &ours[n]
	}
	r.count(KindInstance, len(theirs))
	for _, i := range theirs {
		item := Item{KindInstance, instanceName(name, &i), missing}
		have := listed[item.Name]
		if err := r.ignoreDrains(ctx, name, &i, have); err != nil {
			return err
		}
		if have != nil {
			item.Detail = admin.DescribeDifference(&i, have)
		}
		var err error
		switch {
		case i.Ephemeral:
			err = r.ephemeral(ctx, name, item, &i, have)
		case have == nil:
			err = r.addPersistent(ctx, name, item, i)
		case item.Detail != "":
			err = r.mendSettings(Services, item, !admin.IsCopy(have), func() error { return r.replace(ctx, name, admin.Unmarked(i)) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ignoreDrains gives an instance of the source, and its counterpart in the target, the weights that they have without
// a drain. The weight 0 of a drain would never end in a copy. ours may be nil.
func (r *run) ignoreDrains(ctx context.Context, name rollcall.Service, theirs, ours *rollcall.Instance) error {
	weight, isDrained, err := r.from.KeptWeight(ctx, name, theirs)
	if err != nil {
		return err
	}
	theirs.Weight = weight
	if isDrained {
		r.note(KindInstance, instanceName(name, theirs), fmt.Sprintf("its drain or maintenance in %s is not copied, so it is imported with weight %v", r.from.Name, weight))
	}
	if ours != nil && !ours.Ephemeral {
		ours.Weight, _, err = r.to.KeptWeight(ctx, name, ours)
	}
	return err
}

// replace registers a persistent instance again. An override in Rollcall hides the new values.
func (r *run) replace(ctx context.Context, name rollcall.Service, want rollcall.Instance) error {
	if err := r.to.Register(ctx, name, want); err != nil {
		return err
	}
	now, err := r.to.Instances(ctx, name)
	switch {
	case err != nil || slices.ContainsFunc(now, func(i rollcall.Instance) bool {
		return instanceName(name, &i) == instanceName(name, &want) && admin.SameValues(&i, &want)
	}):
		return err
	case r.overwrites(Services):
		return r.to.Update(ctx, name, want)
	default:
		return &admin.RequestError{Err: fmt.Errorf("an operator has changed it in %s; --overwrite-only services discards that change", r.to.Name)}
	}
}

// ephemeral handles an instance that belongs to a running client, which registers it again. Only
// the decision to take it out of service would be lost.
func (r *run) ephemeral(ctx context.Context, name rollcall.Service, item Item, i, have *rollcall.Instance) error {
	if admin.IsCopy(i) {
		return nil
	}
	if r.Mode == Verify {
		r.noteClient(admin.Client{IP: i.IP}, "registers", name.String())
	}
	switch {
	case admin.InService(i):
		if have == nil && r.Mode == Verify {
			item.Detail = "missing; its client or the mirror will register it"
			return r.mend(item, nil)
		}
		if have != nil && !admin.IsCopy(have) && admin.InService(have) && have.Weight != i.Weight {
			r.leaveOut(item.Kind, item.Name, item.Detail+"; to use the source's weight in Rollcall too, run `rollcall weight`")
		}
	case have == nil:
		r.needsDecision(item.Kind, item.Name, "it is out of service, but Rollcall can store that state only for a registered instance. "+
			"Run the mirror, or import again after the client has moved")
	case admin.InService(have):
		return r.mend(item, func() error { return r.to.Override(ctx, name, *i, admin.OutOfService(i)) })
	}
	return nil
}

// Unmark removes the marks of the mirror from the persistent instances of a server, and returns
// how many had one.
func Unmark(ctx context.Context, s *admin.Server) (int, error) {
	namespaces, err := s.Namespaces(ctx)
	if err != nil {
		return 0, err
	}
	r := &run{report: Report{Compared: make(map[string]int)}}
	for _, n := range namespaces {
		counts, err := s.Counts(ctx, n.ID)
		if err != nil {
			return 0, err
		}
		err = each(ctx, r, "", workers, slices.Collect(maps.Keys(counts)), func(ctx context.Context, name rollcall.Service) error {
			instances, err := s.Instances(ctx, name)
			for _, i := range instances {
				if err == nil && !i.Ephemeral && admin.IsCopy(&i) {
					err = s.Register(ctx, name, admin.Unmarked(i))
					r.count(KindInstance, 1)
				}
			}
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return r.report.Compared[KindInstance], nil
}
