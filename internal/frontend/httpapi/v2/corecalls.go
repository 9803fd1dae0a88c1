package v2

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/result"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func failRest(x *httpd.Exchange, status int, message string) {
	values.Answer(x, status, values.RestResult{Code: status, Message: &message})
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
	load := a.ClusterLoad(x.Context())
	b := fmt.Appendf(x.Scratch[:0], `{"total":%d,"min":%d,"avg":%d,"max":%d,"memberCount":%d,"metricsCount":%d,"threshold":`,
		load.Total, load.Min, load.Avg, load.Max, load.Members, len(load.Servers))
	b = append(javajson.AppendDouble(b, load.Threshold()), `,"detail":[`...)
	for n, s := range load.Servers {
		if n > 0 {
			b = append(b, ',')
		}
		count := strconv.Itoa(s.Connections)
		b = modern.AppendText(append(b, '{'), "address", s.Address)
		b = javajson.AppendFloat(append(b, `,"metric":{"load":"`...), float32(s.Average))
		b = javajson.AppendFloat(append(b, `","sdkConCount":"`+count+`","cpu":"`...), float32(s.CPU))
		b = append(b, `","conCount":"`+count+`"}}`...)
	}
	b = strconv.AppendBool(append(b, `],"completed":`...), load.Completed())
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

// balance answers GET /core/loader/smartReloadCluster.
func (a *API) balance(x *httpd.Exchange) {
	a.Balance()
	x.Text(200, reloaded)
}

// ids answers GET /core/ops/ids with an empty list. Nacos lists its generators of
// database IDs.
func (a *API) ids(x *httpd.Exchange) {
	values.AnswerRest(x, []string{})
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
	values.AnswerRest(x, nil)
}
