package grpcapi

import (
	"context"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// maxPatterns bounds the different patterns for services that are watched on a server, as in Nacos.
const maxPatterns = 20

// serviceFuzzyModule describes the fuzzy watches of services. A service exists while it has an
// instance. The permission covers a whole pattern; see [API.recheckAccess].
func (a *API) serviceFuzzyModule() fuzzyModule {
	return fuzzyModule{
		syncType: grpcv2.FuzzyWatchSync, appendSync: grpcv2.AppendFuzzySync,
		changeType: grpcv2.FuzzyWatchChange, appendChange: grpcv2.AppendFuzzyNotify,
		batch: fuzzyBatch, serverPatterns: maxPatterns, clientPatterns: maxPatterns,
		key: func(r auth.Resource) string {
			return r.Namespace + registry.GroupSeparator + r.Group + registry.GroupSeparator + r.Name
		},
		exists:   a.serviceExists,
		visible:  func(*fuzzy, auth.Resource) bool { return true },
		matching: a.matchingServices,
	}
}

func (a *API) matchingServices(_ context.Context, f *fuzzy) (list []auth.Resource, _ error) {
	services, _ := a.core.Services(f.pattern.namespace, f.pattern.exactGroup(), 0, -1)
	for _, key := range services {
		if r := serviceResource(key); f.pattern.matches(r) && a.serviceExists(r) {
			list = append(list, r)
			if len(list) > largeMatches {
				break
			}
		}
	}
	return list, nil
}

func (a *API) serviceExists(r auth.Resource) bool {
	view := a.core.Service(registry.ServiceKey{Namespace: r.Namespace, Group: r.Group, Name: r.Name})
	return view != nil && len(view.Instances) > 0
}

// Emit implements registry.Sink. It notes services that may have got their first instance
// or lost their last one.
func (a *API) Emit(e *registry.Event) {
	a.noteReturn(e)
	if e.Kind == registry.InstanceRegistered || e.Kind == registry.InstanceRemoved {
		a.fuzzies.note(serviceResource(e.Service))
	}
}

// fuzzyWatch answers NamingFuzzyWatchRequest (3.x).
func (x *call) fuzzyWatch() error {
	q, err := grpcv2.DecodeFuzzyWatch(x.Body)
	if err != nil {
		return decoded(err)
	}
	watches := &x.client.api.fuzzies
	switch q.WatchType {
	case grpcv2.Watch:
		return x.startFuzzy(watches, &q)
	case grpcv2.CancelWatch:
		watches.drop(q.Pattern, x.client)
		x.succeed()
		return nil
	default:
		return command.Refuse(command.InvalidArgument, "watchType", "", "Unsupported request type %.64s", q.WatchType)
	}
}
