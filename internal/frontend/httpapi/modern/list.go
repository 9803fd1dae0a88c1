package modern

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/hosts"
	"github.com/rollcall-registry/rollcall/internal/gzippart"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// DataWithList answers like Data, with the array of a list inserted into b at an offset. The array is
// not copied, and is compressed once for all answers. view is nil if the service does not exist.
func (a *API) DataWithList(x *httpd.Exchange, b []byte, offset int, view *registry.View, list hosts.List) {
	x.Scratch = append(b, '}')
	x.JSONAround(offset, list.Array, func() gzippart.Part { return a.Encoder.Compress(view, list.Key, list.Array) })
}
