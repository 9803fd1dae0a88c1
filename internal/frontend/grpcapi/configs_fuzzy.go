package grpcapi

import (
	"context"
	"math"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// maxConfigPatterns bounds the fuzzy watches of configurations of one client.
const maxConfigPatterns = 32

// configFuzzyModule describes the fuzzy watches of configurations. A configuration exists while it
// has a normal version.
func (a *API) configFuzzyModule() fuzzyModule {
	return fuzzyModule{
		syncType: grpcv2.ConfigFuzzySync, appendSync: grpcv2.AppendConfigFuzzySync,
		changeType: grpcv2.ConfigFuzzyChange, appendChange: grpcv2.AppendConfigFuzzyNotify,
		batch: 20, serverPatterns: math.MaxInt, clientPatterns: maxConfigPatterns,
		key: func(r auth.Resource) string { return r.Name + "+" + r.Group + "+" + r.Namespace },
		exists: func(r auth.Resource) bool {
			return a.configs.Peek(catalog.Key{Namespace: r.Namespace, Group: r.Group, DataID: r.Name}).Live("") != nil
		},
		visible:  func(f *fuzzy, r auth.Resource) bool { return f.client.mayRead(f.caller, r) },
		matching: a.matchingConfigs,
	}
}

// matchingConfigs fails on a member that is behind and after a logout, because the client would be
// told of removals that have not happened.
func (a *API) matchingConfigs(ctx context.Context, f *fuzzy) ([]auth.Resource, error) {
	if f.client.rightsOf(f.caller) == nil {
		return nil, command.Refuse(command.Unavailable, "", "", "the credentials were revoked; log in again")
	}
	found, err := a.configs.SearchCurrent(ctx, configs.Query{Namespace: f.pattern.namespace, Filter: func(c *catalog.Config) bool {
		r := configResource(c.Key)
		return f.pattern.matches(r) && f.client.mayRead(f.caller, r)
	}})
	list := make([]auth.Resource, min(len(found), largeMatches+1))
	for n := range list {
		list[n] = configResource(found[n].Key)
	}
	return list, err
}

// watchConfigs passes creations and removals on to the fuzzy watches until ctx ends.
func (a *API) watchConfigs(ctx context.Context) {
	fs := &a.configFuzzies
	defer a.configs.Subscribe(configs.Subscriber{
		Changed: func(events []catalog.Event) {
			for i := range events {
				if e := &events[i]; e.Gray == nil && e.Op != catalog.Updated {
					fs.note(configResource(e.Key))
				}
			}
		},
		Reset: fs.noteAll,
	})()
	fs.run(ctx)
}

// configFuzzyWatch answers ConfigFuzzyWatchRequest (3.x). A watch covers the configurations that
// its caller may read. An unknown watchType does nothing, as in Nacos.
func (x *call) configFuzzyWatch() error {
	q, err := grpcv2.DecodeFuzzyWatch(x.Body)
	if err != nil {
		return decoded(err)
	}
	switch watches := &x.client.api.configFuzzies; q.WatchType {
	case grpcv2.Watch:
		return x.refuseConfig(&grpcv2.ConfigKey{}, x.startFuzzy(watches, &q))
	case grpcv2.CancelWatch:
		watches.drop(q.Pattern, x.client)
	}
	x.succeed()
	return nil
}
