package v1

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// coreRoutes returns the calls about cluster members, which consoles and other members
// make.
func (a *API) coreRoutes() []httpd.Route {
	const cluster, ops = "/v1/core/cluster", "/v1/core/ops"
	return []httpd.Route{
		httpd.Get(cluster+"/self", httpd.Open, a.self),
		httpd.Get(cluster+"/nodes", httpd.Open, a.nodes),
		httpd.Get(cluster+"/simple/nodes", httpd.Open, a.simpleNodes),
		httpd.Get(cluster+"/health", httpd.Open, a.memberHealth),
		httpd.Change("POST", cluster+"/report", httpd.Open, a.report),
		httpd.Change("POST", cluster+"/switch/lookup", httpd.Open, a.noSuchOperation),
		httpd.Change("POST", cluster+"/server/leave", httpd.Open, a.noSuchOperation),
		httpd.Change("POST", ops+"/raft", httpd.Open, a.noSuchOperation),
		httpd.Get(ops+"/idInfo", httpd.Open, a.idInfo),
		httpd.Change("PUT", ops+"/log", resourceLog, a.setCoreLogLevel),
	}
}

func (a *API) self(x *httpd.Exchange) {
	values.AnswerRest(x, modern.DescribeMember(a.members.Self(), a.version()))
}

// nodes answers GET /core/cluster/nodes with the members whose address begins with the
// parameter keyword.
func (a *API) nodes(x *httpd.Exchange) {
	keyword := x.Params().BoundOptional("keyword", "")
	var list []naming.Member
	for _, m := range a.members.Members() {
		if strings.HasPrefix(m.Address(), keyword) {
			list = append(list, m)
		}
	}
	values.AnswerRest(x, a.describeMembers(list))
}

func (a *API) simpleNodes(x *httpd.Exchange) {
	addresses := []string{}
	for _, m := range a.members.Members() {
		addresses = append(addresses, m.Address())
	}
	values.AnswerRest(x, addresses)
}

func (a *API) memberHealth(x *httpd.Exchange) {
	values.AnswerRest(x, a.members.Self().State)
}

// report answers POST /core/cluster/report, by which a server announces itself to a
// member. The answer is "true" if the server is a member of the same cluster, otherwise
// "false".
func (a *API) report(x *httpd.Exchange) {
	var m struct {
		IP   string `json:"ip"`
		Port int    `json:"port"`
	}
	if err := json.Unmarshal(x.Body(), &m); err != nil || m.IP == "" {
		values.Answer(x, 200, values.RestResult{Code: 400, Message: new("Node information is illegal")})
		return
	}
	values.AnswerRest(x, strconv.FormatBool(a.isMember(naming.Member{Host: m.IP, Port: m.Port}.Address())))
}

// noSuchOperation refuses a cluster operation that only Nacos has.
func (a *API) noSuchOperation(x *httpd.Exchange) {
	values.Answer(x, 200, values.RestResult{Code: 400, Message: new("Rollcall has no such operation")})
}

// idInfo answers GET /core/ops/idInfo with an empty object. Nacos lists its generators
// of database IDs.
func (a *API) idInfo(x *httpd.Exchange) {
	values.AnswerRest(x, struct{}{})
}

// setCoreLogLevel answers PUT /core/ops/log. It works like setLogLevel but answers with
// the text 200.
func (a *API) setCoreLogLevel(x *httpd.Exchange) {
	a.setLogLevel(x)
	if x.Status() == 200 {
		x.Text(200, "200")
	}
}
