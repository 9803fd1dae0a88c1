package v3

import (
	"encoding/json"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// countNamespace answers GET /admin/core/namespace/check with 1 if the namespace was created,
// else 0, also for the default namespace.
func (a *API) countNamespace(x *httpd.Exchange) {
	f := modern.NewParams(x)
	id := f.Need("namespaceId")
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	n := 0
	if a.HasNamespace(id) {
		n = 1
	}
	a.Value(x, n)
}

// namespaceExists answers GET /console/core/namespace/exist: whether the ID is taken.
func (a *API) namespaceExists(x *httpd.Exchange) {
	f := modern.NewParams(x)
	id := f.Need("customNamespaceId")
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	taken := id == style.PublicID || id != "" && a.HasNamespace(id)
	a.Value(x, taken)
}

// nodes answers GET /console/core/cluster/nodes.
func (a *API) nodes(x *httpd.Exchange) {
	keyword := modern.NewParams(x).Text("keyword", "")
	a.AnswerMembers(x, Version, func(m naming.Member) bool { return strings.HasPrefix(m.Address(), keyword) })
}

// lookup answers PUT /admin/core/cluster/lookup, which changes how the members of a Nacos
// cluster find each other.
func (a *API) lookup(x *httpd.Exchange) {
	switch kind, sent := x.Params().Get("type"); {
	case !sent:
		a.Fail(x, modern.MissingParameter("type"))
	case kind != "file" && kind != "address-server":
		a.Fail(x, modern.InvalidParameter("The addressing mode exists : "+kind+", just support : [[FILE_CONFIG, ADDRESS_SERVER]]"))
	default:
		a.NoSuchOperation(x)
	}
}

// connections answers GET /admin/core/loader/current.
func (a *API) connections(x *httpd.Exchange) {
	a.Value(x, a.ConnectionsByID())
}

type serverLoad struct {
	Address        string `json:"address"`
	SDKConnections int    `json:"sdkConCount"`
	Connections    int    `json:"conCount"`
	Average        string `json:"load"`
	CPU            string `json:"cpu"`
}

// loads answers GET /admin/core/loader/cluster.
func (a *API) loads(x *httpd.Exchange) {
	load := a.ClusterLoad(x.Context())
	servers := javajson.List(load.Servers, func(s modern.ServerLoad) serverLoad {
		return serverLoad{s.Address, s.Connections, s.Connections, javajson.Float(s.Average).String(), javajson.Float(s.CPU).String()}
	})
	a.Value(x, struct {
		Servers   []serverLoad `json:"detail"`
		Members   int          `json:"memberCount"`
		Answered  int          `json:"metricsCount"`
		Completed bool         `json:"completed"`
		Max       int          `json:"max"`
		Min       int          `json:"min"`
		Avg       int          `json:"avg"`
		Threshold string       `json:"threshold"`
		Total     int          `json:"total"`
	}{servers, load.Members, len(servers), load.Completed(), load.Max, load.Min, load.Avg, javajson.Double(load.Threshold()).String(), load.Total})
}

// shed answers POST /admin/core/loader/reloadCurrent.
func (a *API) shed(x *httpd.Exchange) {
	f := modern.NewParams(x)
	count := f.NeedInt("count")
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	a.ShedTo(count, f.Text("redirectAddress", ""))
	a.Value(x, nil)
}

// resetClient answers POST /admin/core/loader/reloadClient.
func (a *API) resetClient(x *httpd.Exchange) {
	f := modern.NewParams(x)
	id := f.Need("connectionId")
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	a.ResetClient(x, id, f.Text("redirectAddress", ""))
	a.Value(x, nil)
}

// balance answers POST /admin/core/loader/smartReloadCluster.
func (a *API) balance(x *httpd.Exchange) {
	a.Balance()
	a.Value(x, nil)
}

// ids answers GET /admin/core/ops/ids with an empty list. Nacos lists its generators of
// database IDs.
func (a *API) ids(x *httpd.Exchange) {
	a.Value(x, []any{})
}

// setCoreLogLevel answers PUT /admin/core/ops/log, whose body is JSON.
func (a *API) setCoreLogLevel(x *httpd.Exchange) {
	kind := x.Header("Content-Type")
	if !strings.Contains(kind, "json") {
		a.Fail(x, &modern.Fault{Status: 400, Code: modern.MediaType, Data: "Content-Type '" + mediaType(kind) + "' is not supported"})
		return
	}
	var body struct {
		Name  string `json:"logName"`
		Level string `json:"logLevel"`
	}
	if err := json.Unmarshal(x.Body(), &body); err != nil {
		a.Fail(x, &modern.Fault{Status: 400, Code: modern.ParameterMissing, Data: "the body is not a JSON object"})
		return
	}
	a.SetLogLevel(body.Name, body.Level)
	a.Value(x, nil)
}

// mediaType formats the type of a body as Nacos does, with the encoding that it assumes.
func mediaType(kind string) string {
	if kind == "" {
		return "application/octet-stream"
	}
	if !strings.Contains(kind, "charset") {
		kind += ";charset=UTF-8"
	}
	return kind
}

// state answers GET /admin/core/state.
func (a *API) state(x *httpd.Exchange) {
	a.Data(x, a.appendState(modern.BeginAnswer(x.Scratch[:0])))
}

// bareState answers GET /console/server/state, without the envelope.
func (a *API) bareState(x *httpd.Exchange) {
	x.Scratch = a.appendState(x.Scratch[:0])
	x.JSON(200, x.Scratch)
}

func (a *API) appendState(b []byte) []byte {
	state := modern.State{Version: Version, Members: a.Members, Auth: a.Auth}
	return append(state.AppendOpen(b), '}')
}
