package v1

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func (a *API) operatorRoutes() []httpd.Route {
	var routes []httpd.Route
	for _, base := range []string{"/v1/ns/operator", "/v1/ns/ops"} {
		routes = append(routes,
			httpd.Get(base+"/metrics", httpd.Open, a.metrics),
			httpd.Get(base+"/push/state", httpd.Open, a.pushState),
			httpd.Get(base+"/switches", httpd.Open, a.switches),
			httpd.Change("PUT", base+"/switches", resourceSwitches, a.setSwitch),
			httpd.Change("PUT", base+"/log", resourceLog, a.setLogLevel),
			httpd.Get(base+"/distro/server", httpd.Naming, a.responsibleServer),
			httpd.Get(base+"/distro/status", httpd.Open, a.distroStatus),
			httpd.Get(base+"/servers", httpd.Open, a.servers),
			httpd.Get(base+"/cluster/state", httpd.Open, a.clusterState),
			httpd.Get(base+"/server/status", httpd.Open, a.serverStatus),
		)
	}
	return routes
}

// metrics answers GET /operator/metrics. Clients of 1.x take the status UP for a
// healthy server, and Dubbo does not start without it. With onlyStatus=false, by which
// tools ask a 2.x server for all figures, the answer also counts clients. Clients call
// this often and counting visits every instance, so the other answers omit these
// counts.
func (a *API) metrics(x *httpd.Exchange) {
	counts, load := a.core.ReadServices().Counts(), a.host.Load()
	services := strconv.FormatInt(counts.Services, 10)
	instances := strconv.FormatInt(counts.Ephemeral+counts.Persistent, 10)
	b := append(x.Scratch[:0], `{"status":`...)
	b = registry.AppendJSONString(b, a.core.Switches().Status())
	b = append(b, `,"serviceCount":`+services+`,"instanceCount":`+instances+
		// There is no queue of Raft notifications, and this server is responsible for
		// all services.
		`,"raftNotifyTaskCount":0,"responsibleServiceCount":`+services+
		`,"responsibleInstanceCount":`+instances+`,"cpu":`...)
	b = javajson.AppendFloat(b, float32(load.CPU))
	b = append(b, `,"load":`...)
	b = javajson.AppendFloat(b, float32(load.Average))
	b = append(b, `,"mem":`...)
	b = javajson.AppendFloat(b, float32(load.Memory))
	if !x.Params().BoolStrict("onlyStatus", true) {
		b = values.AppendClientCounts(b, a.core, a.clients)
	}
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

// maxUnacked limits how many packets a detailed push state lists.
const maxUnacked = 1000

// pushState answers GET /operator/push/state with the numbers of sent and acknowledged
// UDP packets.
func (a *API) pushState(x *httpd.Exchange) {
	p := x.Params()
	detail, err := p.BoundBool("detail", false)
	if err != nil {
		a.fail(x, err)
		return
	}
	reset, err := p.BoundBool("reset", false)
	if err != nil {
		a.fail(x, err)
		return
	}
	limit := 0
	if detail {
		limit = maxUnacked
	}
	st := a.pushes.PushState(limit)
	b := append(x.Scratch[:0], `{"succeed":`...)
	b = strconv.AppendInt(b, st.Succeed, 10)
	b = append(b, `,"total":`...)
	b = strconv.AppendInt(b, st.Total, 10)
	b = append(b, `,"ratio":`...)
	if st.Total > 0 {
		b = javajson.AppendFloat(b, float32(st.Succeed)/float32(st.Total))
	} else {
		b = append(b, '0')
	}
	if detail {
		b = append(b, `,"data":`...)
		b = javajson.AppendStrings(b, st.Unacked)
	}
	if reset {
		a.pushes.ResetPushState()
	}
	b = append(b, `,"reset":`...)
	b = strconv.AppendBool(b, reset)
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

// switches answers GET /operator/switches.
func (a *API) switches(x *httpd.Exchange) {
	b, err := javajson.Append(nil, a.core.Switches())
	if err != nil {
		a.fail(x, err)
		return
	}
	x.JSON(200, b)
}

// setSwitch answers PUT /operator/switches. As in 1.4.8, an unknown switch is not an
// error.
func (a *API) setSwitch(x *httpd.Exchange) {
	p := x.Params()
	entry, err := p.Bound("entry")
	if err != nil {
		a.fail(x, err)
		return
	}
	value, err := p.Bound("value")
	if err != nil {
		a.fail(x, err)
		return
	}
	debug, err := p.BoundBool("debug", false)
	if err == nil {
		err = a.core.SetSwitch(x.Context(), cause(x, "set switch"), entry, value, debug)
	}
	if err != nil && !isRefusal(err, command.UnknownSwitch) {
		a.fail(x, err)
		return
	}
	x.OK()
}

// setLogLevel answers PUT /operator/log. As in 1.4.8, an unknown logger or level has no
// effect and is not an error.
func (a *API) setLogLevel(x *httpd.Exchange) {
	p := x.Params()
	name, err := p.Bound("logName")
	if err != nil {
		a.fail(x, err)
		return
	}
	word, err := p.Bound("logLevel")
	if err != nil {
		a.fail(x, err)
		return
	}
	if level, ok := values.ParseLevel(word); ok && a.levels != nil {
		a.levels.SetLevel(name, level)
	}
	x.OK()
}
