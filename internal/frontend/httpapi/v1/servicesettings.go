package v1

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// boundThreshold reads the protect threshold of a POST, 0 by default.
func boundThreshold(p *httpd.Params) (float32, error) {
	f, err := p.BoundFloat("protectThreshold", 0)
	if err != nil {
		return 0, err
	}
	return values.ProtectThreshold(f)
}

// requiredThreshold reads the protect threshold of a PUT. As in 1.4.8, a value that is
// not a number counts as 0.
func requiredThreshold(p *httpd.Params) (float32, error) {
	text, err := p.Required("protectThreshold")
	if err != nil {
		return 0, err
	}
	f, _ := httpd.ParseJavaDouble(text)
	return values.ProtectThreshold(f)
}
