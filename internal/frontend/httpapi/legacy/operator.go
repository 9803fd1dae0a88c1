package legacy

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// metrics answers with counts and the load of the host. This server is responsible for
// all services, and it has no queue of Raft notifications.
func (a *API) metrics(x *httpd.Exchange) {
	counts := a.core.Counts()
	instances := counts.Ephemeral + counts.Persistent
	values.Answer(x, 200, struct {
		Services             int64 `json:"domCount"`
		Instances            int64 `json:"ipCount"`
		ResponsibleServices  int64 `json:"responsibleDomCount"`
		ResponsibleInstances int64 `json:"responsibleIPCount"`
		NotifyTasks          int   `json:"notifyTask"`
		values.HostLoad
	}{counts.Services, instances, counts.Services, instances, 0, values.NewHostLoad(a.load())})
}

// unknownSite is the site of every server. 0.9 shows it for a server without a
// configured site.
const unknownSite = "unknown"

// distroStatus answers with the servers by their site. Actions other than view have no
// effect.
func (a *API) distroStatus(x *httpd.Exchange) {
	var answer struct {
		Status map[string][]shownServer `json:"status,omitempty"`
	}
	if x.Params().Optional("action", "view") == "view" {
		answer.Status = map[string][]shownServer{unknownSite: javajson.List(a.members.Members(), describeServer)}
	}
	values.Answer(x, 200, answer)
}

type shownServer struct {
	Address     string `json:"ip"`
	Site        string `json:"site"`
	Alive       bool   `json:"alive"`
	Weight      int    `json:"weight"`
	AddedWeight int    `json:"adWeight"`
	Seen        int64  `json:"lastRefTime"`
	SeenText    string `json:"lastRefTimeStr"`
}

func describeServer(m naming.Member) shownServer {
	return shownServer{
		Address: m.Address(), Site: unknownSite, Alive: m.State == naming.MemberUp, Weight: 1,
		Seen: m.Seen, SeenText: time.UnixMilli(m.Seen).Format(time.DateTime),
	}
}

// getHealthyServerList answers with the addresses of the servers that are up.
func (a *API) getHealthyServerList(x *httpd.Exchange) {
	var healthy []string
	for _, m := range a.members.Members() {
		if m.State == naming.MemberUp {
			healthy = append(healthy, m.Address())
		}
	}
	answerList(x, "healthyList", healthy)
}

// answerList answers with an object that has one array.
func answerList[T any](x *httpd.Exchange, name string, list []T) {
	values.Answer(x, 200, map[string][]T{name: javajson.Array(list)})
}

// responsible answers whether this server is responsible for a service. It is for every
// existing service.
func (a *API) responsible(x *httpd.Exchange) {
	if _, err := a.existingDom(x.Params(), "dom not found"); err != nil {
		a.fail(x, err)
		return
	}
	x.JSON(200, []byte(`{"responsible":true}`))
}

// getResponsibleServer4Dom answers with the server that is responsible for a service.
func (a *API) getResponsibleServer4Dom(x *httpd.Exchange) {
	if _, err := a.existingDom(x.Params(), "dom not found"); err != nil {
		a.fail(x, err)
		return
	}
	values.Answer(x, 200, map[string]string{"responsibleServer": a.members.Self().Address()})
}

// updateClusterConf lists the servers. It cannot change the list, which Rollcall does
// not read from a file.
func (a *API) updateClusterConf(x *httpd.Exchange) {
	action, err := x.Params().Required("action")
	if err != nil {
		a.fail(x, err)
		return
	}
	switch action {
	case "view":
		var list []string
		for _, m := range a.members.Members() {
			list = append(list, m.Address())
		}
		answerList(x, "list", list)
	case "add", "replace", "delete":
		a.fail(x, illegal("action is not qualified, action: %s; the members of Rollcall are not changed by this call", action))
	default:
		a.fail(x, illegal("action is not qualified, action: %s", action))
	}
}

// The release that this API reports. The operator API and the command line report the
// version of Rollcall.
const (
	version   = "0.9.0"
	changeLog = "answered by Rollcall; see its CHANGELOG.md"
)

// getVersion answers with the release of this API.
func (a *API) getVersion(x *httpd.Exchange) {
	x.JSON(200, []byte(`{"server version":"`+version+`","change log":"`+changeLog+`"}`))
}

// getAllChangeLog answers with the changes in each release.
func (a *API) getAllChangeLog(x *httpd.Exchange) {
	x.JSON(200, []byte(`{"`+version+`":"`+changeLog+`"}`))
}

// containerNotify logs the notification of a container. As in 0.9 it has no other
// effect.
func (a *API) containerNotify(x *httpd.Exchange) {
	p := x.Params()
	attrs := make([]any, 0, 8)
	for _, name := range []string{"type", "domain", "ip", "port"} {
		value, err := p.Required(name)
		if err != nil {
			a.fail(x, err)
			return
		}
		attrs = append(attrs, name, httpd.ErrorText(value))
	}
	a.log.Debug("container notify", attrs...)
	x.OK()
}

// peerOnly refuses calls that servers of Nacos 0.9 make to each other.
func (a *API) peerOnly(x *httpd.Exchange) {
	x.Text(403, "this call is only for members of a Nacos cluster")
}
