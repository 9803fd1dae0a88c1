package legacy

import (
	"strconv"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// metrics answers with counts and the load of the host. This server is responsible for
// all services, and it has no queue of Raft notifications.
func (a *API) metrics(x *httpd.Exchange) {
	counts := a.core.ReadServices().Counts()
	cpu, load, memory := a.load()
	doms := strconv.FormatInt(counts.Services, 10)
	ips := strconv.FormatInt(counts.Ephemeral+counts.Persistent, 10)
	b := append(x.Scratch[:0], `{"domCount":`+doms+`,"ipCount":`+ips+
		`,"responsibleDomCount":`+doms+`,"responsibleIPCount":`+ips+`,"notifyTask":0,"cpu":`...)
	b = javajson.AppendFloat(b, float32(cpu))
	b = append(b, `,"load":`...)
	b = javajson.AppendFloat(b, float32(load))
	b = append(b, `,"mem":`...)
	b = javajson.AppendFloat(b, float32(memory))
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

// unknownSite is the site of every server. 0.9 shows it for a server without a
// configured site.
const unknownSite = "unknown"

// distroStatus answers with the servers by their site. Actions other than view have no
// effect.
func (a *API) distroStatus(x *httpd.Exchange) {
	b := append(x.Scratch[:0], '{')
	if x.Params().Optional("action", "view") == "view" {
		b = append(b, `"status":{"`+unknownSite+`":[`...)
		for n, m := range a.members.Members() {
			if n > 0 {
				b = append(b, ',')
			}
			b = appendServer(b, m)
		}
		b = append(b, "]}"...)
	}
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

func appendServer(b []byte, m naming.Member) []byte {
	b = append(b, `{"ip":`...)
	b = registry.AppendJSONString(b, m.Address())
	b = append(b, `,"site":"`+unknownSite+`","alive":`...)
	b = strconv.AppendBool(b, m.State == naming.MemberUp)
	b = append(b, `,"weight":1,"adWeight":0,"lastRefTime":`...)
	b = strconv.AppendInt(b, m.Seen, 10)
	b = append(b, `,"lastRefTimeStr":`...)
	b = registry.AppendJSONString(b, time.UnixMilli(m.Seen).Format(time.DateTime))
	return append(b, '}')
}

// getHealthyServerList answers with the addresses of the servers that are up.
func (a *API) getHealthyServerList(x *httpd.Exchange) {
	healthy := []string{}
	for _, m := range a.members.Members() {
		if m.State == naming.MemberUp {
			healthy = append(healthy, m.Address())
		}
	}
	a.answerList(x, "healthyList", healthy)
}

func (a *API) answerList(x *httpd.Exchange, name string, list []string) {
	b := append(x.Scratch[:0], `{"`+name+`":`...)
	x.Scratch = append(javajson.AppendStrings(b, list), '}')
	x.JSON(200, x.Scratch)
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
	b := append(x.Scratch[:0], `{"responsibleServer":`...)
	b = registry.AppendJSONString(b, a.members.Self().Address())
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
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
		a.answerList(x, "list", list)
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
	values := make([]any, 0, 8)
	for _, name := range []string{"type", "domain", "ip", "port"} {
		value, err := p.Required(name)
		if err != nil {
			a.fail(x, err)
			return
		}
		values = append(values, name, httpd.ErrorText(value))
	}
	a.log.Debug("container notify", values...)
	x.OK()
}

// peerOnly refuses calls that servers of Nacos 0.9 make to each other.
func (a *API) peerOnly(x *httpd.Exchange) {
	x.Text(403, "this call is only for members of a Nacos cluster")
}
