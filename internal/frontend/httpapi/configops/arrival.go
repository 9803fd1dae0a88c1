package configops

import (
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/arrival"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/rollouts"
)

// skipNetworks is the value of the parameter skip for the listeners in networks in maintenance.
const skipNetworks = "networks"

// skip reads what the arrival of a version does not wait for.
func (p *params) skip() []string {
	names := p.list("skip")
	for _, name := range names {
		if name != opsv1.OpenGray && name != opsv1.OpenSites && name != opsv1.OpenMembers && name != skipNetworks {
			p.check(fmt.Errorf("skip: %.64q is not gray, sites, members or networks", name))
		}
	}
	return names
}

// arrivalOf says whether a version has arrived. It does not change the lists of status.
func (a *API) arrivalOf(status opsv1.ConfigStatus, key catalog.Key, number int64, skip []string) *opsv1.Arrival {
	q := arrival.Question{Version: number, Skip: skip}
	if v := a.store.Peek(key).Version(number); v != nil {
		q.Gray, q.IsDeletion = v.GrayName(), v.Op == catalog.Deleted
	}
	if slices.Contains(skip, skipNetworks) {
		status.Listeners, status.Releases = slices.Clone(status.Listeners), maps.Clone(status.Releases)
		rollouts.DropNetworks(&status)
	}
	return arrival.Of(&status, q)
}
