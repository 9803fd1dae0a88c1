package v2

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/result"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// switches answers GET /operator/switches, in the same form as 1.x.
func (a *API) switches(x *httpd.Exchange) {
	b, err := javajson.Append(result.Begin(x.Scratch[:0]), a.Core.Switches())
	if err != nil {
		a.Fail(x, err)
		return
	}
	a.Data(x, b)
}

// metrics answers GET /operator/metrics.
func (a *API) metrics(x *httpd.Exchange) {
	a.Metrics(x, func(b []byte) []byte {
		cpu, average, memory := a.Load()
		b = javajson.AppendFloat(append(b, `,"cpu":`...), float32(cpu))
		b = javajson.AppendFloat(append(b, `,"load":`...), float32(average))
		return javajson.AppendFloat(append(b, `,"mem":`...), float32(memory))
	})
}
