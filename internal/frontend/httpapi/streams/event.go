package streams

import (
	"encoding/json"
	"fmt"
)

// KeepAlive is a comment, which readers ignore. It keeps proxies from closing an idle stream.
const KeepAlive = ":\n\n"

// AppendEvent appends a server-sent event. With an empty id, readers keep the ID of the previous
// event. data is sent as JSON, which has no line breaks that would end the field.
func AppendEvent(b []byte, id, name string, data any) []byte {
	text, err := json.Marshal(data)
	if err != nil {
		panic("streams: cannot encode an API event: " + err.Error())
	}
	if id != "" {
		b = fmt.Appendf(b, "id: %s\n", id)
	}
	return fmt.Appendf(b, "event: %s\ndata: %s\n\n", name, text)
}
