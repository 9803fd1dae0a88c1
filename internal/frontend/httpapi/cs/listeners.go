package cs

import (
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
)

// listenersOfKey answers with the MD5 that each address holds of a configuration.
func (c call) listenersOfKey() error {
	key, err := c.permittedKey(auth.Read)
	if err != nil {
		return err
	}
	return c.sendListeners("config", configs.ListenQuery{Key: key}, func(h *configs.ListenStatus) string { return h.Address })
}

// listenersAtAddress answers with the MD5 that an address holds of each configuration. As in
// Nacos, the default namespace is always included.
func (c call) listenersAtAddress() error {
	address := c.param("ip")
	namespace := c.param(c.namespace)
	all := c.param("all") == "true"
	if address == "" {
		return modern.MissingParameter("ip")
	}
	rights := c.x.Caller().Rights()
	return c.sendListeners("ip", configs.ListenQuery{Address: address}, func(h *configs.ListenStatus) string {
		key := h.Key
		selected := all || key.Namespace == catalog.DefaultNamespace || key.Namespace == namespace
		if !selected || !rights.Allow(auth.Read, resource(key)) {
			return ""
		}
		if c.version < 3 {
			key.Namespace = tenant(key)
		}
		return strings.TrimSuffix(key.DataID+"+"+key.Group+"+"+key.Namespace, "+")
	})
}

// sendListeners answers with the MD5s of the listens, by their labels. It leaves out those
// without a label. If several have one label, a client that is behind takes precedence.
func (c call) sendListeners(kind string, q configs.ListenQuery, label func(*configs.ListenStatus) string) error {
	q.Limit = configs.MaxReported
	if err := c.Store.ReserveReport(c.x.Context(), q); err != nil {
		return err
	}
	var statuses []configs.ListenStatus
	if c.param("aggregation") == "false" {
		statuses = c.Store.ListenStatuses(q)
	} else {
		report := c.Store.Report(c.x.Context(), q)
		statuses = report.ListenStatuses
		if len(report.Missing) > 0 {
			c.x.SetHeader("X-Rollcall-Reason", "members that did not answer: "+strconv.Itoa(len(report.Missing)))
		}
	}
	sums := map[string]string{}
	for i := range statuses {
		h := &statuses[i]
		name := label(h)
		if _, seen := sums[name]; name != "" && !h.Idle && (!seen || !h.Current) {
			sums[name] = h.MD5
		}
	}
	if c.version == 3 {
		return c.answer(map[string]any{"queryType": kind, "listenersStatus": sums})
	}
	return c.answer(map[string]any{"collectStatus": 200, "lisentersGroupkeyStatus": sums}) // so spelled
}
