package modern

import (
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// SetSwitch sets a switch. An unknown one is answered with success, as in Nacos.
func (a *API) SetSwitch(x *httpd.Exchange) {
	f := NewForm(x)
	debug := f.Bool("debug", false)
	entry := f.Need("entry")
	value := f.Need("value")
	err := f.Err()
	if err == nil {
		err = a.Core.SetSwitch(x.Context(), a.Cause(x, "set switch"), entry, value, debug)
	}
	if command.HasCode(err, command.UnknownSwitch) {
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
// load is nil for 3.x, which does not show it.
func (a *API) Metrics(x *httpd.Exchange, load *values.HostLoad) {
	f := NewParams(x)
	onlyStatus := f.Bool("onlyStatus", true)
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	status := a.Core.Switches().Status()
	if onlyStatus {
		a.Value(x, map[string]string{"status": status})
		return
	}
	counts := a.Core.Counts()
	a.Value(x, struct {
		Status    string `json:"status"`
		Services  int64  `json:"serviceCount"`
		Instances int64  `json:"instanceCount"`
		*values.ClientCounts
		*values.HostLoad
	}{status, counts.Services, counts.Ephemeral + counts.Persistent, values.CountClients(a.Core, a.Connections), load})
}
