package modern

import "github.com/rollcall-registry/rollcall/internal/transport/httpd"

// DataWithList answers like Data, with a shared JSON array inserted into b at an offset. The array is not copied.
func DataWithList(x *httpd.Exchange, b []byte, offset int, array []byte) {
	x.Scratch = append(b, '}')
	x.JSONParts(200, x.Scratch[:offset], array, x.Scratch[offset:])
}
