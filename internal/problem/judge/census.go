package judge

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The lists and maps of the console also show what is no longer in the registry. This file provides that information.

// Remembered is what the judge knows about an application beyond its registrations.
type Remembered struct {
	Key      application.Key
	Services []string // all services that it has provided
	// Emptied lists the services that have no registration left, and for which [Judge.ProviderOf] returns this
	// application.
	Emptied []string
	// Missing lists the lost processes that are neither registered nor replaced, each with one departure for each port.
	Missing [][]Departure
	// Hosts lists the IP addresses of the instances that have left recently.
	Hosts []string
	// IsRecent is false if its last instance left some time ago, or after a mere trial, and it has no incident.
	IsRecent bool
	MustRun  bool
	// UsesDubbo is true for a provider or a consumer of Dubbo. DubboServices lists the services that Dubbo has
	// registered.
	UsesDubbo     bool
	DubboServices []string
}

// KeepMissingAt removes from Missing all processes but those at ip, which must be canonical.
func (r *Remembered) KeepMissingAt(ip string) {
	r.Missing = slices.DeleteFunc(r.Missing, func(losses []Departure) bool { return registry.CanonicalIP(losses[0].IP) != ip })
}

// wasTrial reports whether an application has left after a short run in which nobody asked for it, like an instance that
// a newcomer registers by hand. Nobody misses it, and no problem exists that an operator could resolve.
func (j *Judge) wasTrial(a *app) bool {
	wasAskedFor := func(p *providedService) bool { return len(p.service.Demands) > 0 }
	return a.up == 0 && a.Incident == nil && !j.isMarked(a) && a.LongestUptime < establishedTime &&
		!slices.ContainsFunc(a.Instances, isRegistered) && !slices.ContainsFunc(a.Provides, wasAskedFor)
}

// removedProcesses returns the missing processes that are no longer registered.
func (j *Judge) removedProcesses(a *app) [][]*instance {
	if j.wasTrial(a) {
		return nil
	}
	return slices.DeleteFunc(j.missingProcesses(a), func(process []*instance) bool { return slices.ContainsFunc(process, isRegistered) })
}

// Census returns all applications that the judge knows, in no particular order.
func (j *Judge) Census() []Remembered {
	list := make([]Remembered, 0, len(j.apps))
	for _, a := range j.apps {
		isRecent := len(a.Instances) > 0 && !j.wasTrial(a) || a.Incident != nil
		r := Remembered{Key: a.Key, IsRecent: isRecent, MustRun: j.isMarked(a), UsesDubbo: a.UsesDubbo}
		for _, p := range a.Provides {
			r.Services = append(r.Services, p.Service)
			if p.IsDubbo {
				r.DubboServices = append(r.DubboServices, p.Service)
			}
			if !p.service.hasRegistrations() && j.ProviderOf(p.service.Key) == a.Key {
				r.Emptied = append(r.Emptied, p.Service)
			}
		}
		for _, inst := range a.Instances {
			if inst.registrations == 0 {
				r.Hosts = append(r.Hosts, inst.IP)
			}
		}
		removed := j.removedProcesses(a)
		r.Missing = slices.Grow(r.Missing, len(removed))
		for _, process := range removed {
			losses := make([]Departure, len(process))
			for i, inst := range process {
				losses[i] = *inst.Left
			}
			r.Missing = append(r.Missing, losses)
		}
		list = append(list, r)
	}
	return list
}

// ServicesOf returns the names of the services that an application provides or has provided.
func (j *Judge) ServicesOf(key application.Key) (names []string) {
	if a := j.apps[key]; a != nil {
		for _, p := range a.Provides {
			names = append(names, p.Service)
		}
	}
	return names
}

// ConfigsOf returns the configurations that an application listens to. A value is true if only the listener's IP
// address links the configuration to the application.
func (j *Judge) ConfigsOf(key application.Key) map[catalog.Key]bool {
	a := j.apps[key]
	if a == nil {
		return nil
	}
	configs := make(map[catalog.Key]bool, len(a.Configs))
	for _, u := range a.Configs {
		configs[u.Config] = u.isByAddress()
	}
	return configs
}

// MissingByService counts the missing instances of each service that has any. A missing process counts once in each of
// its services.
func (j *Judge) MissingByService() map[registry.ServiceKey]int {
	counts := map[registry.ServiceKey]int{}
	for _, a := range j.apps {
		for _, process := range j.removedProcesses(a) {
			for _, name := range a.servicesSince(process[0].Left) {
				counts[a.serviceKey(name)]++
			}
		}
	}
	return counts
}
