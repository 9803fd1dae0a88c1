package v3

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// switches is the form of the switches in 3.x, which has other names for the client
// versions that get pushes. The fields with the older names hide those of the embedded
// struct.
type switches struct {
	*registry.Switches

	OldGo     string `json:"pushGoVersion,omitempty"`
	OldJava   string `json:"pushJavaVersion,omitempty"`
	OldPython string `json:"pushPythonVersion,omitempty"`
	OldC      string `json:"pushCVersion,omitempty"`
	OldCSharp string `json:"pushCSharpVersion,omitempty"`

	Go     string `json:"pushVersionOfGo"`
	Java   string `json:"pushVersionOfJava"`
	Python string `json:"pushVersionOfPython"`
	C      string `json:"pushVersionOfC"`
	CSharp string `json:"pushVersionOfCsharp"`
}

// switches answers GET /admin/ns/ops/switches.
func (a *API) switches(x *httpd.Exchange) {
	s := a.Core.Switches()
	a.Value(x, switches{
		Switches: s, Go: s.PushGoVersion, Java: s.PushJavaVersion, Python: s.PushPythonVersion, C: s.PushCVersion, CSharp: s.PushCSharpVersion,
	})
}

// metrics answers GET /admin/ns/ops/metrics. Unlike 2.x it does not show the load of the
// machine.
func (a *API) metrics(x *httpd.Exchange) {
	a.Metrics(x, nil)
}

// setLogLevel answers PUT /admin/ns/ops/log.
func (a *API) setLogLevel(x *httpd.Exchange) {
	f := modern.NewParams(x)
	name := f.Need("logName")
	level := f.Need("logLevel")
	err := f.Err()
	if err == nil {
		a.SetLogLevel(name, level)
	}
	a.Done(x, err)
}
