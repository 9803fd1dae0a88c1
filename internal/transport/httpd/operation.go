package httpd

import (
	"fmt"
	"strings"
)

// Operation names the request in the audit trail, such as "POST /rollcall/v1/address/drain". Other values in the path
// appear as in "DELETE /rollcall/v1/tokens/NAME", because somebody may have put a secret there.
func (x *Exchange) Operation() string {
	path := x.Route().Path
	before, rest, hasValue := strings.Cut(path, "{")
	name, after, _ := strings.Cut(rest, "}")
	switch {
	case name == "action":
		path = fmt.Sprintf("%s%.20s%s", before, x.PathValue(name), after)
	case hasValue:
		path = before + strings.ToUpper(name) + after
	}
	return x.Method() + " " + path
}
