package hosts

import (
	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// defaultIDGenerator is shown for instances without metadata. Source: Nacos
// Constants.DEFAULT_INSTANCE_ID_GENERATOR.
const defaultIDGenerator = "simple"

// Append appends one instance as JSON, with healthy as its health. grouped is
// group@@service.
func Append(b []byte, i *registry.Instance, healthy bool, grouped string) []byte {
	var room [128]byte // for most IDs
	host := grpcv2.Host{
		IP: i.IP, Port: i.Port, Cluster: i.Cluster, Service: grouped,
		Weight: i.Weight, Healthy: healthy, Enabled: i.Enabled, Ephemeral: i.Ephemeral,
		Metadata:            i.Metadata.JSON(),
		BeatIntervalMillis:  i.BeatInterval().Milliseconds(),
		BeatTimeoutMillis:   i.BeatTimeout().Milliseconds(),
		DeleteTimeoutMillis: i.DeleteTimeout().Milliseconds(),
		IDGenerator:         generator(i),
	}
	if !i.HideID {
		host.ID = i.AppendID(room[:0], grouped)
	}
	return grpcv2.AppendHost(b, &host)
}

// AppendAll appends a JSON array of instances with their actual health, without the
// protect threshold.
func AppendAll(b []byte, list []*registry.Instance, grouped string) []byte {
	b = append(b, '[')
	for n, i := range list {
		if n > 0 {
			b = append(b, ',')
		}
		b = Append(b, i, i.Healthy, grouped)
	}
	return append(b, ']')
}

// generator returns the ID generator to show for an instance: the one in its metadata, or the
// default if it has no metadata at all.
func generator(i *registry.Instance) string {
	if i.Metadata == "" {
		return defaultIDGenerator
	}
	return i.Generator()
}
