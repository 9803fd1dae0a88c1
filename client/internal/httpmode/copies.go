package httpmode

import (
	"cmp"
	"context"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// mirroredFrom is the metadata entry of the copies that `rollcall mirror` registers.
const mirroredFrom = "rollcall.mirrored-from"

// takenOver reports whether i is a copy whose address a client has registered itself. Over HTTP
// both share one record, so registering or deregistering the copy would replace or remove the
// client's instance.
func (t *Transport) takenOver(ctx context.Context, s wire.Service, i *wire.Instance) (taken bool, err error) {
	if i.Metadata[mirroredFrom] == "" {
		return false, nil
	}
	list, err := t.Query(ctx, s)
	if err != nil {
		return false, err
	}
	err = grpcv2.ReadServiceInfo(list.Raw, new(grpcv2.ServiceInfo), func(h *grpcv2.Host) {
		if h.IP == i.IP && h.Port == int32(i.Port) && cmp.Or(h.Cluster, "DEFAULT") == i.Cluster {
			taken = true
			grpcv2.EachMetadata(h.Metadata, func(key, _ string) bool {
				taken = key != mirroredFrom
				return taken
			})
		}
	})
	if err != nil {
		return false, &wire.Error{Kind: wire.BadAnswer, Server: list.Server, Err: err}
	}
	return taken, nil
}
