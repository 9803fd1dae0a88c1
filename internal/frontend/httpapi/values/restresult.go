package values

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// AppendRestResult appends the beginning of a RestResult, the envelope of 1.x for calls
// outside of /v1/ns, which 2.x has kept for some calls. The data and a closing brace must
// follow. An empty message is sent as null.
func AppendRestResult(b []byte, code int, message string) []byte {
	b = strconv.AppendInt(append(b, `{"code":`...), int64(code), 10)
	b = append(b, `,"message":`...)
	if message == "" {
		b = append(b, "null"...)
	} else {
		b = registry.AppendJSONString(b, message)
	}
	return append(b, `,"data":`...)
}
