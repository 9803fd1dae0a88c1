package legacy

import (
	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// readMetadata decodes an object of scalars. The result does not share memory with v.
func readMetadata(v gjson.Result, field *registry.Metadata) bool {
	if javajson.IsBlank(v) {
		return true
	}
	m, err := registry.ParseMetadata(v.Raw)
	*field = m
	return v.IsObject() && err == nil
}

// metadataOf reads a parameter with metadata as a JSON object. A missing one is empty.
func metadataOf(p *httpd.Params, param string) (m registry.Metadata, err error) {
	text := p.Optional(param, "")
	if text == "" {
		return "", nil
	}
	if v := javajson.Parse(text); !v.IsObject() || !readMetadata(v, &m) {
		return "", malformed(param, "it is not a JSON object of strings")
	}
	return m, nil
}
