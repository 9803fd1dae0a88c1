package v2

import (
	"encoding/json"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/result"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func failRest(x *httpd.Exchange, status int, message string) {
	x.Scratch = append(values.AppendRestResult(x.Scratch[:0], status, message), "null}"...)
	x.JSON(status, x.Scratch)
}

// failLoader answers that parameters of a call below /core/loader are invalid.
func failLoader(x *httpd.Exchange, err error) {
	failRest(x, 500, "caused: "+err.Error()+";")
}

// selfHealth answers GET /core/cluster/node/self/health.
func (a *API) selfHealth(x *httpd.Exchange) {
	a.Data(x, registry.AppendJSONString(result.Begin(x.Scratch[:0]), a.Members.Self().State))
}

// connections answers GET /core/loader/current, without an envelope.
func (a *API) connections(x *httpd.Exchange) {
	x.Scratch = a.AppendConnections(x.Scratch[:0])
	x.JSON(200, x.Scratch)
}

// loads answers GET /core/loader/cluster, without an envelope. Numbers within metric are
// strings.
func (a *API) loads(x *httpd.Exchange) {
	load := a.ServerLoad()
	count := strconv.Itoa(load.Connections)
	b := append(x.Scratch[:0], `{"total":`+count+`,"min":`+count+`,"avg":`+count+`,"max":`+count+
		`,"memberCount":`+strconv.Itoa(len(a.Members.Members()))+`,"metricsCount":1,"threshold":`...)
	b = javajson.AppendDouble(b, load.Threshold())
	b = modern.AppendText(append(b, `,"detail":[{`...), "address", load.Address)
	b = append(b, `,"metric":{"load":"`...)
	b = javajson.AppendFloat(b, float32(load.Average))
	b = append(b, `","sdkConCount":"`+count+`","cpu":"`...)
	b = javajson.AppendFloat(b, float32(load.CPU))
	b = append(b, `","conCount":"`+count+`"}}],"completed":`...)
	b = strconv.AppendBool(b, len(a.Members.Members()) == 1)
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

const reloaded = "success"

// shed answers GET /core/loader/reloadCurrent.
func (a *API) shed(x *httpd.Exchange) {
	f := result.NewParams(x)
	count := f.NeedInt("count")
	if err := f.Err(); err != nil {
		failLoader(x, err)
		return
	}
	a.ShedTo(count, f.Text("redirectAddress", ""))
	x.Text(200, reloaded)
}

// resetClient answers GET /core/loader/reloadClient.
func (a *API) resetClient(x *httpd.Exchange) {
	f := result.NewParams(x)
	id := f.Need("connectionId")
	if err := f.Err(); err != nil {
		failLoader(x, err)
		return
	}
	a.ResetClient(x, id, f.Text("redirectAddress", ""))
	x.Text(200, reloaded)
}

// balance answers GET /core/loader/smartReloadCluster. A single server has no others to
// send clients to.
func (a *API) balance(x *httpd.Exchange) { x.Text(200, reloaded) }

// ids answers GET /core/ops/ids with an empty list. Nacos lists its generators of
// database IDs.
func (a *API) ids(x *httpd.Exchange) {
	x.Scratch = append(values.AppendRestResult(x.Scratch[:0], 200, ""), "[]}"...)
	x.JSON(200, x.Scratch)
}

// setLogLevel answers PUT /core/ops/log, whose body is JSON.
func (a *API) setLogLevel(x *httpd.Exchange) {
	var body struct {
		Name  string `json:"logName"`
		Level string `json:"logLevel"`
	}
	if err := json.Unmarshal(x.Body(), &body); err != nil {
		failRest(x, 500, "caused: the body is not a JSON object;")
		return
	}
	a.SetLogLevel(body.Name, body.Level)
	x.Scratch = append(values.AppendRestResult(x.Scratch[:0], 200, ""), "null}"...)
	x.JSON(200, x.Scratch)
}
