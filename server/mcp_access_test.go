package server_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/servertest"
)

// askAI returns a function that makes calls on a connection of an SDK's AI service. It returns the type and the body of each answer.
func askAI(t *testing.T, s *servertest.Server) func(requestType, body string) string {
	client := grpctest.Dial(t, s.Addr())
	stream := client.Open(t)
	stream.Say(t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v3.2.1","labels":{"module":"ai","AppName":"agent"},"abilityTable":{"mcp":true}}`)
	stream.Expect(t, grpcv2.SetupAck)
	return func(requestType, body string) string {
		answer, err := client.Try(grpctest.Message{Head: grpcv2.Head{Type: requestType}, Body: body})
		if err != nil {
			t.Fatalf("%s: %v", requestType, err)
		}
		return answer.Type + " " + string(answer.Body)
	}
}

func TestAnonymousMCPClients(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAnonymous)
	admin := loginAs(t, s, "nacos", adminPassword)
	ask := askAI(t, s)
	const spec, tools = `{"name":"weather","protocol":"mcp-sse","version":"1"}`, `{"securitySchemes":[{"defaultCredential":"abc"}]}`
	const release = `{"namespaceId":"team","serverSpecification":` + spec + `,"toolSpecification":` + tools + "}"
	const named = `{"namespaceId":"team","mcpName":"weather"`

	wantAnswer(t, "a release", ask(grpcv2.MCPRelease, release), grpcv2.MCPReleaseResponse, `has no permission \"w\" on team:mcp-*:config/*`)
	permission := "/permissions?role=ROLE_ANONYMOUS&action=w&resource=" + url.QueryEscape("team:mcp-*:config/*")
	wantAnswer(t, "that permission", administer(t, s, admin, "POST "+permission), "200", "")
	wantAnswer(t, "a release with it", ask(grpcv2.MCPRelease, release), grpcv2.MCPReleaseResponse, `"success":true`)
	wantAnswer(t, "its removal", administer(t, s, admin, "DELETE "+permission+"&force=true"), "200", "")

	// SECURITY.md says that the first permissions allow these two calls.
	wantAnswer(t, "an endpoint", ask(grpcv2.MCPEndpoint, named+`,"type":"registerEndpoint","address":"127.0.0.1","port":80}`),
		grpcv2.MCPEndpointResponse, `"success":true`)
	wantAnswer(t, "a query", ask(grpcv2.MCPQuery, named+"}"), grpcv2.MCPQueryResponse, `"defaultCredential":"abc"`)
	wantAnswer(t, "an admin route", stranger(t, s, "GET /v3/admin/ai/mcp?namespaceId=team&mcpName=weather"), "403", "needs a login")

	wantAnswer(t, "closing", administer(t, s, admin, "POST /anonymous/close?namespace=team"), "409", "namespace team: weather")
	wantAnswer(t, "closing by force", administer(t, s, admin, "POST /anonymous/close?namespace=team&force=true"), "200", "")
	for _, name := range []string{"weather", "absent"} {
		wantAnswer(t, "a query in a closed namespace", ask(grpcv2.MCPQuery, `{"namespaceId":"team","mcpName":"`+name+`"}`),
			grpcv2.MCPQueryResponse, `"errorCode":403`)
	}
}

func TestMCPRefusals(t *testing.T) {
	t.Parallel()
	s := servertest.New(t)
	ask := askAI(t, s)
	const fixed = `{"serverSpecification":{"name":"fixed","version":"1"},"endpointSpecification":{"type":"DIRECT","data":{"address":"127.0.0.1","port":"80"}}}`
	const local = `{"serverSpecification":{"name":"local","protocol":"stdio","version":"1"},"endpointSpecification":{}}`
	const endpoint = `{"type":"registerEndpoint","address":"127.0.0.1","port":81,"mcpName":`
	for _, tt := range []struct{ name, requestType, body, want string }{
		{"the wrapper's local server", grpcv2.MCPRelease, local, `"success":true`},
		{"a fixed address", grpcv2.MCPRelease, fixed, `"success":true`},
		{"that release again", grpcv2.MCPRelease, fixed, `"errorCode":409`},
		{"an endpoint of a local server", grpcv2.MCPEndpoint, endpoint + `"local"}`, `"errorCode":404`},
		{"an endpoint beside a fixed address", grpcv2.MCPEndpoint, endpoint + `"fixed"}`, `"errorCode":400`},
		{"an endpoint without an address", grpcv2.MCPEndpoint, `{"type":"registerEndpoint","mcpName":"fixed"}`, `"errorCode":400`},
		{"an unknown version", grpcv2.MCPQuery, `{"mcpName":"local","version":"2"}`, `"errorCode":404`},
		{"an invalid namespace", grpcv2.MCPQuery, `{"namespaceId":"a b","mcpName":"local"}`, `"errorCode":400`},
		{"a draft", grpcv2.MCPRelease, `{"createDraft":true,"serverSpecification":{"name":"draft","version":"1"}}`, "has no drafts"},
		{"broken JSON", grpcv2.MCPRelease, `{"serverSpecification":{`, "malformed"},
		{"deep nesting", grpcv2.MCPRelease, `{"toolSpecification":` + strings.Repeat("[", 100), "too deeply nested"},
	} {
		wantAnswer(t, tt.name, ask(tt.requestType, tt.body), strings.TrimSuffix(tt.requestType, "Request")+"Response", tt.want)
	}
	for request, want := range map[string]string{
		"GET /v3/client/ai/mcp": "use `grpc`", "GET /v3/console/ai/mcp/list": "/v3/admin/ai/mcp", "POST /v3/admin/ai/mcp/draft": "without drafts",
		"POST /v3/admin/ai/mcp?createDraft=true": "has no drafts",
	} {
		wantAnswer(t, request, stranger(t, s, request), "501", want)
	}

	large := url.Values{
		"serverSpecification": {`{"name":"large","protocol":"stdio","version":"1"}`}, "toolSpecification": {`{"a":"` + strings.Repeat("x", 9<<20) + `"}`},
	}
	status, body := as(t, s, "", "POST", "/nacos/v3/admin/ai/mcp", large)
	wantAnswer(t, "large tools", fmt.Sprint(status, " ", body), "400", "toolSpecification is too large")
	wantAnswer(t, "the list", stranger(t, s, "GET /v3/admin/ai/mcp/list"), "200", `"totalCount":2,`)
}
