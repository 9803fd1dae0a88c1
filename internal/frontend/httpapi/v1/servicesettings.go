package v1

import (
	"math"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// boundThreshold reads the protect threshold of a POST, 0 by default.
func boundThreshold(p *httpd.Params) (float32, error) {
	f, err := p.BoundFloat("protectThreshold", 0)
	if err != nil {
		return 0, err
	}
	return threshold(f)
}

// requiredThreshold reads the protect threshold of a PUT. As in 1.4.8, a value that is
// not a number counts as 0.
func requiredThreshold(p *httpd.Params) (float32, error) {
	text, err := p.Required("protectThreshold")
	if err != nil {
		return 0, err
	}
	f, _ := httpd.ParseJavaDouble(text)
	return threshold(f)
}

// threshold refuses NaN and infinite values, which JSON cannot represent. Like 1.4.8 it
// accepts any other number.
func threshold(f float64) (float32, error) {
	if math.IsNaN(f) || math.Abs(f) > math.MaxFloat32 {
		return 0, command.Refuse(command.InvalidArgument, "protectThreshold", "",
			"Param 'protectThreshold' is illegal, it must be a number.")
	}
	return float32(f), nil
}
