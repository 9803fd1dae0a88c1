package modern

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// raftPortOffset is the difference between the ports for HTTP and Raft in Nacos.
const raftPortOffset = 1000

// MemberJSON is a member as Nacos shows it.
type MemberJSON struct {
	IP         string          `json:"ip"`
	Port       int             `json:"port"`
	State      string          `json:"state"`
	Info       memberInfo      `json:"extendInfo"`
	Address    string          `json:"address"`
	Failures   int             `json:"failAccessCnt"`
	Abilities  json.RawMessage `json:"abilities"`
	GRPCReport bool            `json:"grpcReportEnabled"`
}

type memberInfo struct {
	Seen           int64  `json:"lastRefreshTime"`
	RaftPort       int    `json:"raftPort,string"`
	ReadyToUpgrade bool   `json:"readyToUpgrade"`
	SupportsGray   bool   `json:"supportGrayModel"`
	Version        string `json:"version"`
}

// memberAbilities are the same for all members.
const memberAbilities = `{"remoteAbility":{"supportRemoteConnection":true,"grpcReportEnabled":true},` +
	`"configAbility":{"supportRemoteMetrics":false},"namingAbility":{"supportJraft":true}}`

// DescribeMember returns a member in the format of Nacos. version is the release of Nacos that the
// API answers as: consoles and clients check it before they use a feature.
func DescribeMember(m naming.Member, version string) MemberJSON {
	return MemberJSON{
		IP: m.Host, Port: m.Port, State: m.State, Address: m.Address(), Failures: m.Failures,
		Info:      memberInfo{Seen: m.Seen, RaftPort: max(m.Port-raftPortOffset, 0), ReadyToUpgrade: true, SupportsGray: true, Version: version},
		Abilities: json.RawMessage(memberAbilities), GRPCReport: true,
	}
}

// Self answers with this server.
func (a *API) Self(version string) httpd.Handler {
	return func(x *httpd.Exchange) {
		a.Value(x, DescribeMember(a.Members.Self(), version))
	}
}

// MemberList answers with the members whose address begins with the parameter address and
// whose state is the parameter state.
func (a *API) MemberList(version string) httpd.Handler {
	return func(x *httpd.Exchange) {
		f := NewParams(x)
		address := f.Text("address", "")
		word := f.Text("state", "")
		state := strings.ToUpper(word)
		if word != "" && !slices.Contains(memberStates, state) {
			a.Fail(x, &Fault{Status: 400, Code: IllegalState, Data: "Illegal state: " + word})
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
	list := []MemberJSON{}
	for _, m := range a.Members.Members() {
		if match(m) {
			list = append(list, DescribeMember(m, version))
		}
	}
	a.Value(x, list)
}

// NoSuchOperation refuses operations on a cluster of Nacos that Rollcall does not have.
func (a *API) NoSuchOperation(x *httpd.Exchange) {
	a.Fail(x, &Fault{Status: 501, Code: ServerError, Data: "Rollcall has no such operation"})
}
