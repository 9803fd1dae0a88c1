package modern

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/result"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// SetSwitch sets a switch. An unknown one is answered with success, as in Nacos.
func (a *API) SetSwitch(x *httpd.Exchange) {
	f := result.NewForm(x)
	debug := f.Bool("debug", false)
	entry, value := f.Need("entry"), f.Need("value")
	err := f.Err()
	if err == nil {
		err = a.Core.SetSwitch(x.Context(), a.Cause(x, "set switch"), entry, value, debug)
	}
	if IsRefusal(err, command.UnknownSwitch) {
		err = nil
	}
	a.Done(x, err)
}

// SetLogLevel sets the level of a logger. An unknown logger or level has no effect, as in
// Nacos.
func (a *API) SetLogLevel(name, level string) {
	if to, ok := values.ParseLevel(level); ok && a.Levels != nil {
		a.Levels.SetLevel(name, to)
	}
}

// Metrics answers with the status of the server and, with onlyStatus=false, its counts.
// more appends the members that differ between 2.x and 3.x.
func (a *API) Metrics(x *httpd.Exchange, more func([]byte) []byte) {
	f := result.NewParams(x)
	onlyStatus := f.Bool("onlyStatus", true)
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	b := append(result.Begin(x.Scratch[:0]), `{"status":`...)
	b = registry.AppendJSONString(b, a.Core.Switches().Status())
	if !onlyStatus {
		b = more(a.appendCounts(b))
	}
	a.Data(x, append(b, '}'))
}

func (a *API) appendCounts(b []byte) []byte {
	counts := a.Core.ReadServices().Counts()
	b = strconv.AppendInt(append(b, `,"serviceCount":`...), counts.Services, 10)
	b = strconv.AppendInt(append(b, `,"instanceCount":`...), counts.Ephemeral+counts.Persistent, 10)
	return values.AppendClientCounts(b, a.Core, a.Connections)
}
