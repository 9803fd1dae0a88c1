package server_test

import (
	"encoding/json"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

const (
	operatorAPI = "/rollcall/v1"
	// describeIt is the advice for a description that is incomplete or wrong.
	describeIt = "edit api/opsv1/openapi_calls_test.go, and run go generate ./api/opsv1"
)

// servedOpenAPI loads and validates the description that a server gives to anybody.
func servedOpenAPI(t *testing.T, s *servertest.Server) *openapi3.T {
	t.Helper()
	status, text := as(t, s, "", "GET", operatorAPI+"/openapi.json", nil)
	if status != 200 || text != opsv1.OpenAPI() {
		t.Fatalf("status %d with %d bytes, want the description", status, len(text))
	}
	doc, err := openapi3.NewLoader().LoadFromData([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	return doc
}

// operations returns the operations by method and path, such as "GET /services".
func operations(doc *openapi3.T) map[string]*openapi3.Operation {
	found := make(map[string]*openapi3.Operation)
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			found[method+" "+path] = op
		}
	}
	return found
}

// TestOpenAPIRoutes checks that the description has exactly the routes of the operator API.
func TestOpenAPIRoutes(t *testing.T) {
	t.Parallel()
	var described map[string]*openapi3.Operation
	served := make(map[string]bool)
	for _, configure := range []func(*server.Config){withAuth, func(*server.Config) {}} {
		s := servertest.New(t, configure)
		described = operations(servedOpenAPI(t, s))
		for _, route := range s.Routes() {
			if path, ok := strings.CutPrefix(route.Path, operatorAPI); ok {
				for _, method := range route.Methods {
					served[method+" "+path] = true
				}
			}
		}
	}
	for route := range served {
		if described[route] == nil {
			t.Errorf("%s is not described: %s", route, describeIt)
		}
	}
	for route := range described {
		if !served[route] {
			t.Errorf("%s is described but not served: %s", route, describeIt)
		}
	}
}

// An apiChecker makes calls and compares them and their answers with the description.
type apiChecker struct {
	t      *testing.T
	s      *servertest.Server
	ops    map[string]*openapi3.Operation
	token  string
	called map[string]bool
}

// send makes a call. It puts each of the values where the description has the parameter.
func (c *apiChecker) send(route string, values url.Values, body string) *http.Response {
	c.t.Helper()
	op := c.ops[route]
	method, path, _ := strings.Cut(route, " ")
	query := url.Values{}
	form := maps.Clone(values)
	for _, ref := range op.Parameters {
		switch p := ref.Value; {
		case p.In == "path":
			path = strings.Replace(path, "{"+p.Name+"}", url.PathEscape(values.Get(p.Name)), 1)
		case values.Has(p.Name):
			query[p.Name] = values[p.Name]
		case p.Required:
			c.t.Errorf("%s is called without its required parameter %s", route, p.Name)
		}
		delete(form, ref.Value.Name)
	}
	var contentType string
	if op.RequestBody != nil {
		for name, media := range op.RequestBody.Value.Content {
			contentType = name
			switch name {
			case "application/json":
				c.validate(route+": request", media, body)
			case "application/x-www-form-urlencoded":
				body = form.Encode()
				maps.DeleteFunc(form, func(name string, _ []string) bool { return media.Schema.Value.Properties[name] != nil })
			}
		}
	}
	if len(form) > 0 {
		c.t.Errorf("%s has no parameters %v: %s", route, form, describeIt)
	}
	req, err := http.NewRequestWithContext(c.t.Context(), method, c.s.URL()+operatorAPI+path+"?"+query.Encode(), strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	if public := op.Security != nil; !public {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp
}

// call makes a call, checks the answer, and returns its body.
func (c *apiChecker) call(want int, route, query, body string) string {
	c.t.Helper()
	values, err := url.ParseQuery(query)
	if err != nil || c.ops[route] == nil {
		c.t.Fatalf("%s?%s is not described, or not valid: %v", route, query, err)
	}
	c.called[route] = true
	resp := c.send(route, values, body)
	defer resp.Body.Close()
	mediaType, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	var text []byte
	if mediaType != "text/event-stream" { // which does not end
		if text, err = io.ReadAll(resp.Body); err != nil {
			c.t.Fatal(err)
		}
	}
	answer := c.ops[route].Responses.Status(resp.StatusCode)
	if answer == nil {
		answer = c.ops[route].Responses.Default()
	}
	switch media := answer.Value.Content[mediaType]; {
	case resp.StatusCode != want:
		c.t.Errorf("%s?%s: status %d, want %d: %.200s", route, query, resp.StatusCode, want, text)
	case media == nil:
		c.t.Errorf("%s answers with %q: %s", route, mediaType, describeIt)
	case mediaType == "application/json":
		c.validate(route, media, string(text))
	}
	return string(text)
}

func (c *apiChecker) validate(what string, media *openapi3.MediaType, text string) {
	c.t.Helper()
	var value any
	err := json.Unmarshal([]byte(text), &value)
	if err == nil {
		err = media.Schema.Value.VisitJSON(value)
	}
	if err != nil {
		c.t.Errorf("%s does not match its schema: %s\n%v", what, describeIt, err)
	}
}

// read makes a GET call, and then checks that the server reads each parameter that is described
// with a type or a list of values: it must refuse another value.
func (c *apiChecker) read(route, query string) {
	c.t.Helper()
	c.call(200, route, query, "")
	for _, ref := range c.ops[route].Parameters {
		name := ref.Value.Name
		schema := ref.Value.Schema.Value
		for _, value := range schema.Enum {
			c.call(200, route, name+"="+value.(string)+"&"+query, "")
		}
		if schema.Enum != nil || !schema.Type.Is("string") {
			c.call(400, route, name+"=invalid&"+query, "")
		}
	}
}

// TestOpenAPIAnswers makes every call of the description on a server with data.
func TestOpenAPIAnswers(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	doc := servedOpenAPI(t, s)
	// Clients must accept new fields, but this server must send only those that are described.
	for _, schema := range doc.Components.Schemas {
		if schema.Value.Type.Is("object") {
			schema.Value.WithoutAdditionalProperties()
		}
	}
	c := &apiChecker{t: t, s: s, ops: operations(doc), token: loginAs(t, s, "nacos", adminPassword), called: make(map[string]bool)}
	const (
		service  = "service=orders"
		instance = service + "&instance=127.0.0.1:8080"
		key      = "dataId=orders.yaml"
	)

	c.call(200, "POST /notify/test", "", "")
	c.call(200, "POST /silences", "kind=member-*&for=1h&reason=upgrade", "")
	c.call(200, "POST /silences", "namespace=test&daily=22:00-06:00&zone=UTC&reason=night", "")
	c.call(200, "POST /renders", "", `{"file":"/etc/a.conf","address":"10.0.0.7","run":"1"}`)
	c.call(200, "DELETE /silences/{id}", "id=1", "")
	c.call(200, "PUT /must-run", "application=orders", "")
	c.call(200, "DELETE /must-run", "application=orders", "")
	c.call(404, "POST /problems/resolve", "problem=orders", "") // it has no problem
	c.call(200, "POST /settings/apply", "", "")
	c.call(200, "POST /service", service+"&protectThreshold=0.5", "")
	status, text := as(t, s, c.token, "POST", "/nacos/v1/ns/instance", url.Values{
		"serviceName": {"orders"}, "ip": {"127.0.0.1"}, "port": {"8080"}, "metadata": {`{"version":"1","preserved.ip.delete.timeout":"3600000","preserved.heart.beat.timeout":"3600000"}`},
	})
	want(t, "registration", status, text, 200)
	c.call(200, "PATCH /service", service+`&metadata={"team":"a"}`, "")
	c.call(200, "PATCH /cluster", service+"&cluster=DEFAULT&probe=http&path=/healthz&status=204", "")
	c.call(200, "PATCH /instances", instance+"&weight=2&enabled=false", "")
	c.call(200, "POST /instances/drain", instance+"&for=1m&wait=0s", "")
	c.call(200, "POST /instances/undrain", instance, "")
	c.call(200, "POST /address/{action}", "action=maintain&address=192.0.2.1&reason=test&wait=push", "")
	c.call(200, "POST /address/{action}", "action=drain&address=127.0.0.1&dryRun=true", "")
	c.call(200, "POST /restart/keep-alive", "restart=0123456789abcdef", "")
	c.call(200, "PUT /config", key+"&message=first&tags=a,b", "timeout: 30\n")
	c.call(200, "PUT /config", key+"&ifVersion=1&diff=true", "timeout: 45\n")
	c.call(200, "PUT /config/gray", key+"&percent=10", "timeout: 60\n")
	c.call(200, "POST /namespaces", "id=dev&name=Development", "")
	c.call(200, "POST /users", "name=alice&password=first-password", "")
	c.call(200, "POST /roles", "role=dev&user=alice", "")
	c.call(200, "POST /permissions", "role=dev&resource=dev:*:*&action=rw", "")
	c.call(200, "POST /tokens", "name=ci&grant=r+dev:*:*&ttl=1h", "")
	c.call(200, "POST /certificates", "subject=CN%3Dalice&user=alice", "")
	var accessKey opsv1.AccessKey
	if err := json.Unmarshal([]byte(c.call(200, "POST /access-keys", "user=alice", "")), &accessKey); err != nil {
		t.Fatal(err)
	}

	status, text = as(t, s, c.token, "POST", "/nacos/v3/admin/ai/mcp", url.Values{
		"serverSpecification":   {`{"name":"weather","protocol":"mcp-sse","version":"1"}`},
		"toolSpecification":     {`{"tools":[{"name":"forecast","inputSchema":{"properties":{"city":{"type":"string"}}}}]}`},
		"endpointSpecification": {`{"type":"DIRECT","data":{"address":"127.0.0.2","port":"80"}}`},
	})
	want(t, "MCP server", status, text, 200)
	c.call(200, "POST /mcp/tool", "mcpName=weather&tool=forecast", "")

	// Reads need no line here, unless they require a parameter that has no sample.
	samples := map[string]string{"service": "orders", "application": "orders", "dataId": "orders.yaml", "at": "0s", "id": "127.0.0.1:8080#true", "search": "127", "address": "127.0.0.1"}
	queries := map[string]string{ // for the routes whose parameters depend on each other
		"GET /consequences/accounts": "of=delete-user&user=alice", "GET /consequences/namespace": "of=delete&namespace=dev", "GET /revocation": "user=alice",
	}
	for _, route := range slices.Sorted(maps.Keys(c.ops)) {
		if strings.HasPrefix(route, "GET ") && c.ops[route].Responses.Status(200) != nil {
			query := url.Values{}
			if route == "GET /mcp/server" { // it needs one of two parameters
				query.Set("mcpName", "weather")
			}
			for _, p := range c.ops[route].Parameters {
				if p.Value.Required {
					query.Set(p.Value.Name, samples[p.Value.Name])
				}
			}
			if sample, ok := queries[route]; ok {
				c.call(200, route, sample, "")
				continue
			}
			c.read(route, query.Encode())
		}
	}
	c.call(200, "GET /config", key+"&raw=true", "")
	c.call(200, "GET /configs", "text=timeout&content=true", "")
	c.call(200, "GET /deleted", service, "")
	c.call(200, "GET /explain", service+"&ip=127.0.0.1&port=8080", "")
	c.call(200, "GET /past", service+"&at=0s", "")
	c.call(200, "GET /calls", service, "")

	// Errors with details.
	c.call(404, "GET /service", service+"&namespace=dev", "")
	c.call(404, "GET /config", key+"&namespace=dev", "")
	c.call(409, "PUT /config", key+"&ifVersion=0", "timeout: 1\n")
	c.call(422, "PUT /config", key, "timeout: [\n")
	c.call(409, "DELETE /members/{id}", "id=unknown", "") // a standalone server has no others
	c.call(409, "POST /members/{id}/drain", "id=unknown", "")
	c.call(200, "POST /sites/changes", "site=west&cluster=w&mode=pull", "")
	c.call(200, "GET /sites", "", "")
	c.call(200, "DELETE /sites/followers/{name}", "name=west", "")
	c.call(400, "POST /sites/instances", "", "{}")
	c.call(400, "POST /sites/promote", "dryRun=true", "") // it follows no other site
	c.call(400, "POST /sites/follow", "", "")
	c.call(404, "GET /oidc/start", "", "") // and this one has no OpenID provider
	c.call(404, "GET /oidc/callback", "state=unknown", "")
	c.call(404, "POST /oidc/device", "", "")
	c.call(404, "POST /oidc/token", "device=unknown", "")

	c.call(200, "POST /config/rollout", key+"&steps=10,50&hold=1m&dryRun=true", "")
	c.call(200, "POST /config/promote", key, "")
	c.call(200, "PUT /config/gray", key+"&addresses=127.0.0.1", "timeout: 90\n")
	c.call(200, "DELETE /config/gray", key, "")
	c.call(200, "POST /config/rollback", key+"&version=1", "")
	c.call(200, "POST /config/keys", key+"&dryRun=true&diff=true", `{"edits":[{"op":"add","key":"pool.size","value":"40"}]}`)
	c.call(200, "POST /config/erase", key+"&versions=1&dryRun=true", "")
	c.call(200, "POST /config/sealed-value", key, `{"key":"db.password","value":"x","content":"a: 1"}`)
	c.call(200, "PUT /config", "dataId=sealed.yaml", "password: hunter2")
	c.call(200, "POST /configs/seal", "", `{"configs":[{"dataId":"sealed.yaml","keys":["password"]}]}`)
	c.call(200, "GET /config/opened", "dataId=sealed.yaml", "")
	c.call(200, "POST /configs/rollback", "to=1h&dryRun=true&diff=true", "")
	c.call(200, "POST /configs/apply", "", `{"dryRun":true,"diff":true,"changes":[{"dataId":"stock.json","content":"{}"}]}`)
	c.call(200, "POST /configs/import", "policy=overwrite", c.call(200, "GET /configs/export", "", ""))
	c.call(200, "POST /configs/export", "names=DEFAULT_GROUP/orders.yaml", "")
	c.call(200, "DELETE /config", key, "")
	c.call(200, "DELETE /override", service+"&ip=127.0.0.1&port=8080", "")
	c.call(200, "DELETE /instances", instance, "")
	c.call(200, "DELETE /service", service, "")
	c.call(200, "PUT /namespaces/{id}", "id=dev&name=Test", "")
	c.call(200, "DELETE /namespaces/{id}", "id=dev", "")
	c.call(200, "PUT /switches/{name}", "name=pushEnabled&value=off", "")
	c.call(200, "POST /login", "username=alice&password=first-password", "")
	c.call(200, "PUT /users/{name}/password", "name=alice&password=second-password", "")
	c.call(200, "DELETE /users/{name}/sessions", "name=alice", "")
	c.call(200, "PUT /passwords", "name=alice&password=third-password", "")
	c.call(200, "DELETE /sessions", "name=alice", "")
	c.call(404, "DELETE /tokens", "name=a%2Fb", "")
	c.call(404, "DELETE /users", "name=a%2Fb", "")
	c.call(200, "DELETE /access-keys/{id}", "id="+accessKey.ID, "")
	c.call(200, "DELETE /certificates", "subject=CN%3Dalice", "")
	c.call(200, "DELETE /tokens/{name}", "name=ci", "")
	c.call(200, "DELETE /permissions", "role=dev&resource=dev:*:*&action=rw", "")
	c.call(200, "DELETE /roles", "role=dev", "")
	c.call(200, "POST /grants", "user=alice&grant=r+dev:*:*", "")
	c.call(200, "DELETE /users/{name}", "name=alice", "")
	c.call(200, "POST /anonymous/close", "all=true", "")
	c.call(200, "POST /signing-keys", "", "")
	c.call(200, "POST /restore", "", c.call(200, "GET /backup", "", ""))
	c.call(200, "POST /logout", "", "")

	for route := range c.ops {
		if !c.called[route] {
			t.Errorf("%s is not called: add a line to this test", route)
		}
	}
}
