package grpcapi

import (
	"context"
	"encoding/json"
	"maps"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// maxAsked bounds the connections that one call of [API.ClientCaches] asks, and so its memory.
const maxAsked = 64

// ClientCaches asks the Java SDKs at an address what they have of a configuration, in memory and on
// disk. Other SDKs do not know the request. The reports are indexed by the IDs that the SDKs give
// themselves. An SDK that does not answer in time is left out.
func (a *API) ClientCaches(ctx context.Context, address string, key catalog.Key) map[string]json.RawMessage {
	answers := make(chan map[string]json.RawMessage, maxAsked)
	asked := 0
	for _, c := range a.snapshot() {
		who := c.identity.Load()
		if who == nil || who.ip != address || who.module != "config" || !who.sdk.ReportsCache || asked == maxAsked {
			continue
		}
		name := key.DataID + "+" + key.Group
		// The SDK finds the key only in its own spelling of the default namespace.
		if namespace := key.Canonical().Namespace; namespace != catalog.DefaultNamespace || who.tenant == namespace {
			name += "+" + namespace
		}
		var answer struct{ Metrics map[string]json.RawMessage }
		if c.send(&serverRequest{
			kind: grpcv2.ClientConfigMetric, timeout: ackTimeout,
			write: func(b []byte, id uint64) []byte { return grpcv2.AppendClientConfigMetric(b, id, name) },
			read:  func(body []byte) { _ = json.Unmarshal(body, &answer) }, // a bad answer counts as none
			done:  func(outcome) { answers <- answer.Metrics },
		}) {
			asked++
		}
	}
	reports := map[string]json.RawMessage{}
	for range asked {
		select {
		case metrics := <-answers:
			maps.Copy(reports, metrics)
		case <-ctx.Done():
			return reports
		}
	}
	return reports
}
