package configops

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/mcp"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// removedMCPServers returns the sorted names of the MCP servers whose indexes the changes delete. The data IDs alone do not
// tell them. A server has its ID as its name if the caller may not read its index, or if that is damaged.
func (a *API) removedMCPServers(x *httpd.Exchange, changes []catalog.Change) (names []string, err error) {
	rights := permissions{x.Caller().Rights()}
	var indexes []*catalog.Config
	var cost budget.Cost
	for i := range changes {
		change := &changes[i]
		id := change.Key.MCPServerID()
		if id == "" || change.Action != catalog.Delete || change.GrayName != "" {
			continue
		}
		switch c := a.store.Peek(change.Key); {
		case c.Live("") == nil: // the write will fail
		case !rights.MayRead(c.Key):
			names = append(names, id)
		default:
			indexes = append(indexes, c)
			cost.Input += int64(len(c.Current.Content))
			cost.Memory = max(cost.Memory, mcp.ParseFactor*int64(len(c.Current.Content)))
		}
	}
	if len(indexes) > 0 {
		err = budget.Compute(x.Context(), cost, func() error {
			for _, c := range indexes {
				names = append(names, strings.Clone(cmp.Or(mcp.NameOf(c.Current.Content), c.Key.MCPServerID())))
			}
			return nil
		})
	}
	slices.Sort(names)
	return names, err
}

// warnOfFixedAddresses says that the rollback, import or deletion of an MCP server's specification leaves its instances as they are.
func warnOfFixedAddresses(outcome *opsv1.ConfigOutcome, o *catalog.Outcome) {
	after := o.Version
	if o.Op == catalog.Deleted {
		after = nil
	}
	if o.Op == catalog.Unchanged || !mcp.ChangesFixedAddresses(o.Key, o.Before, after) {
		return
	}
	warning := phrase.New("mcp-addresses-stay",
		"the fixed addresses of this MCP server are not changed with it. They are instances of a service in the group mcp-endpoints, so check that service",
		"该 MCP 服务的固定地址不会随之改变。它们是 mcp-endpoints 分组中某个服务的实例，请检查该服务。")
	warn(outcome, warning)
}
