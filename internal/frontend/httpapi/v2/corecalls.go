package v2

import (
	"encoding/json"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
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
	a.Value(x, a.Members.Self().State)
}

// connections answers GET /core/loader/current, without an envelope.
func (a *API) connections(x *httpd.Exchange) {
	values.Answer(x, 200, a.ConnectionsByID())
}

type serverLoad struct {
	Address string       `json:"address"`
	Metric  serverMetric `json:"metric"`
}

// serverMetric has numbers as strings.
type serverMetric struct {
	Average        string `json:"load"`
	SDKConnections int    `json:"sdkConCount,string"`
	CPU            string `json:"cpu"`
	Connections    int    `json:"conCount,string"`
}

// loads answers GET /core/loader/cluster, without an envelope.
func (a *API) loads(x *httpd.Exchange) {
	load := a.ClusterLoad(x.Context())
	servers := javajson.List(load.Servers, func(s modern.ServerLoad) serverLoad {
		return serverLoad{s.Address, serverMetric{javajson.Float(s.Average).String(), s.Connections, javajson.Float(s.CPU).String(), s.Connections}}
	})
	values.Answer(x, 200, struct {
		Total     int             `json:"total"`
		Min       int             `json:"min"`
		Avg       int             `json:"avg"`
		Max       int             `json:"max"`
		Members   int             `json:"memberCount"`
		Answered  int             `json:"metricsCount"`
		Threshold javajson.Double `json:"threshold"`
		Servers   []serverLoad    `json:"detail"`
		Completed bool            `json:"completed"`
	}{load.Total, load.Min, load.Avg, load.Max, load.Members, len(servers), javajson.Double(load.Threshold()), servers, load.Completed()})
}

const reloaded = "success"

// shed answers GET /core/loader/reloadCurrent.
func (a *API) shed(x *httpd.Exchange) {
	f := modern.NewParams(x)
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
	f := modern.NewParams(x)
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
