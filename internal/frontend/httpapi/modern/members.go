package modern

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/result"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// raftPortOffset is the difference between the ports for HTTP and Raft in Nacos.
const raftPortOffset = 1000

// Member returns a function that appends a member as JSON. version is the release of
// Nacos that the API answers as: consoles and clients check it before they use a feature.
func Member(version string) func([]byte, naming.Member) []byte {
	return func(b []byte, m naming.Member) []byte {
		b = append(b, `{"ip":`...)
		b = registry.AppendJSONString(b, m.Host)
		b = append(b, `,"port":`...)
		b = strconv.AppendInt(b, int64(m.Port), 10)
		b = append(b, `,"state":`...)
		b = registry.AppendJSONString(b, m.State)
		b = append(b, `,"extendInfo":{"lastRefreshTime":`...)
		b = strconv.AppendInt(b, m.Seen, 10)
		b = append(b, `,"raftPort":"`...)
		b = strconv.AppendInt(b, int64(max(m.Port-raftPortOffset, 0)), 10)
		b = append(b, `","readyToUpgrade":true,"supportGrayModel":true,"version":`...)
		b = registry.AppendJSONString(b, version)
		b = append(b, `},"address":`...)
		b = registry.AppendJSONString(b, m.Address())
		b = append(b, `,"failAccessCnt":`...)
		b = strconv.AppendInt(b, int64(m.Failures), 10)
		return append(b, `,"abilities":{"remoteAbility":{"supportRemoteConnection":true,"grpcReportEnabled":true},`+
			`"configAbility":{"supportRemoteMetrics":false},"namingAbility":{"supportJraft":true}},"grpcReportEnabled":true}`...)
	}
}

// Self answers with this server.
func (a *API) Self(version string) httpd.Handler {
	return func(x *httpd.Exchange) {
		a.Data(x, Member(version)(result.Begin(x.Scratch[:0]), a.Members.Self()))
	}
}

// MemberList answers with the members whose address begins with the parameter address and
// whose state is the parameter state.
func (a *API) MemberList(version string) httpd.Handler {
	return func(x *httpd.Exchange) {
		f := result.NewParams(x)
		address, word := f.Text("address", ""), f.Text("state", "")
		state := strings.ToUpper(word)
		if word != "" && !slices.Contains(memberStates, state) {
			a.Fail(x, &result.Fault{Status: 400, Code: result.IllegalState, Data: "Illegal state: " + word})
			return
		}
		a.AnswerMembers(x, version, func(m naming.Member) bool {
			return strings.HasPrefix(m.Address(), address) && (state == "" || m.State == state)
		})
	}
}

// memberStates are the states of a member in Nacos.
var memberStates = []string{"STARTING", "UP", "SUSPICIOUS", "DOWN", "ISOLATION"}

// AnswerMembers answers with the members that match.
func (a *API) AnswerMembers(x *httpd.Exchange, version string, match func(naming.Member) bool) {
	var list []naming.Member
	for _, m := range a.Members.Members() {
		if match(m) {
			list = append(list, m)
		}
	}
	a.Data(x, javajson.AppendArray(result.Begin(x.Scratch[:0]), list, Member(version)))
}

// NoSuchOperation refuses operations on a cluster of Nacos that Rollcall does not have.
func (a *API) NoSuchOperation(x *httpd.Exchange) {
	a.Fail(x, &result.Fault{Status: 501, Code: result.ServerError, Data: "Rollcall has no such operation"})
}
