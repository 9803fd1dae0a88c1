package grpcapi

import (
	"fmt"
	"math"
	"strings"
	"unsafe"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/hosts"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// text returns bytes as a string without copying them.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// query answers ServiceQueryRequest. A service that does not exist, or has no name, has no
// hosts.
func (x *call) query() error {
	q, err := grpcv2.DecodeQuery(x.Body)
	if err != nil {
		return decoded(err)
	}
	if err := checkLookup(&q.Service, q.Clusters.Value); err != nil {
		return err
	}
	x.client.api.core.NoteLookup(keyOf(&q.Service), q.Clusters.Value, x.who.app, x.client.id)
	list, err := x.client.api.core.ListFor(keyOf(&q.Service), q.Clusters.Value, false)
	if err != nil {
		return err
	}
	// Missing clusters are echoed as an empty text here, but not to subscribers.
	head := x.head(&q.Service, grpcv2.Optional{Value: q.Clusters.Value, Given: true})
	x.answer.Type = x.route.response
	x.answer.Buf = grpcv2.AppendQueryHead(x.answer.Buf, &head)
	filter := hosts.Filter{Clusters: q.Clusters.Value, HealthyOnly: q.HealthyOnly, MarkShared: x.who.sdk.ComparesLastEntries}
	x.client.api.endWithList(x.answer, list, filter)
	return nil
}

// checkLookup checks the names in a query or subscription.
func checkLookup(s *grpcv2.Service, clusters string) error {
	if err := checkService(s); err != nil {
		return err
	}
	if len(clusters) > maxClusters {
		return command.Refuse(command.RefusedName, "cluster", "", "Param 'cluster' is illegal, the param length should not exceed %d.", maxClusters)
	}
	for name := range strings.SplitSeq(clusters, ",") {
		if err := registry.CheckClusterV2(trimBlank(name)); err != nil {
			return err
		}
	}
	return nil
}

// maxClusters bounds a list of clusters, in bytes; subscriptions keep theirs.
const maxClusters = 8 << 10

// head returns the part of an answer that repeats the request.
func (x *call) head(s *grpcv2.Service, clusters grpcv2.Optional) grpcv2.ServiceHead {
	return grpcv2.ServiceHead{
		Name: s.Name, Group: s.Group, Clusters: clusters,
		CacheMillis: x.client.api.core.Switches().DefaultPushCacheMillis, Newer: x.who.newer,
	}
}

// list answers ServiceListRequest with a page of the services of one group. The first page is
// 1. Without a group the list is empty.
func (x *call) list() error {
	q, err := grpcv2.DecodeList(x.Body)
	if err != nil {
		return decoded(err)
	}
	if err := checkService(&q.Service); err != nil {
		return err
	}
	var keys []registry.ServiceKey
	var total int
	if group := q.Group.Value; group != "" {
		const nameBytes = 512 // the key of a service, and its name in a growing answer
		if err := budget.Reserve(x.ctx, nameBytes*min(int64(q.PageSize), x.client.api.core.Counts().Services)); err != nil {
			return err
		}
		offset := (int64(q.PageNo) - 1) * int64(q.PageSize)
		keys, total = x.client.api.core.Services(registry.NamespaceID(q.Namespace), group,
			int(min(max(offset, 0), math.MaxInt32)), int(max(q.PageSize, 0)))
	}
	if fault := pageFault(q.PageNo, q.PageSize, total); fault != "" {
		x.fail(grpcv2.CodeServerError, grpcv2.CodeServerError, fault)
		return nil
	}
	names := make([]string, len(keys))
	for n, k := range keys {
		names[n] = k.Name
	}
	x.answer.Type = x.route.response
	x.answer.Buf = grpcv2.AppendServices(x.answer.Buf, total, names)
	return nil
}

// pageFault returns the error for a page that ends before it begins, in the words of Nacos
// (recorded: service-list-pages).
func pageFault(number, size int32, total int) string {
	from := max((int64(number)-1)*int64(size), 0)
	to := min(from+int64(size), int64(total))
	if from >= int64(total) || from <= to {
		return ""
	}
	return fmt.Sprintf("fromIndex(%d) > toIndex(%d)", from, to)
}

// endWithList completes a message about a service after its head. The instances are encoded, and perhaps
// compressed, once for each view and filter.
func (a *API) endWithList(m *grpcconn.Message, list registry.List, f hosts.Filter) {
	m.Buf = grpcv2.AppendListTime(m.Buf, list.Time)
	switch {
	case list.View == nil:
		m.Buf = grpcv2.AppendUndatedTail(m.Buf, false, nil)
	case m.AcceptsGzip && hosts.IsLarge(list.View):
		m.CompressedTail = hosts.CompressedTail(a.encoder, list.View, f)
	default:
		m.Tail = hosts.Select(a.encoder, list.View, f).Tail
	}
}
