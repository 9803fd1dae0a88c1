package cli

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textfile/textfiletest"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// mcpRig runs commands with one server.
type mcpRig struct {
	t       *testing.T
	url     string
	environ []string
}

func newMCPRig(t *testing.T, options ...servertest.Option) *mcpRig {
	t.Helper()
	s := servertest.New(t, options...)
	return &mcpRig{t, s.URL(), []string{"ROLLCALL_SERVER=" + s.Addr()}}
}

// with returns a rig with further variables.
func (m *mcpRig) with(environ ...string) *mcpRig {
	return &mcpRig{m.t, m.url, append(environ, m.environ...)}
}

// pipe runs a command line, in which single quotes enclose a word. It checks the exit code and parts of the output,
// in which any white space is one space, and returns standard output.
func (m *mcpRig) pipe(input, line string, code int, parts ...string) string {
	m.t.Helper()
	args := regexp.MustCompile(`'[^']*'|\S+`).FindAllString(line, -1)
	for i := range args {
		args[i] = strings.Trim(args[i], "'")
	}
	got := run(m.t, Process{Environ: m.environ, Stdin: strings.NewReader(input)}, args...)
	all := got.stdout + got.stderr
	for _, part := range append(parts, "") {
		if got.code != code || !strings.Contains(strings.Join(strings.Fields(all), " "), part) {
			m.t.Fatalf("%s: got %+v, want exit code %d and %q", line, got, code, part)
		}
	}
	if plain := strings.ReplaceAll(all, "\n", ""); table.Printable(plain) != plain {
		m.t.Errorf("%s prints control characters: %q", line, all)
	}
	if strings.Contains(all, "s3cret") && strings.HasPrefix(line, "mcp") && !strings.Contains(line, "--json") {
		m.t.Errorf("%s prints a credential: %s", line, all)
	}
	return got.stdout
}

func (m *mcpRig) want(line string, code int, parts ...string) string {
	m.t.Helper()
	return m.pipe("", line, code, parts...)
}

func (m *mcpRig) publish(file string, parts ...string) {
	m.t.Helper()
	m.pipe(file, "mcp publish -", exitOK, parts...)
}

// field returns the compact JSON of a part of a version.
func (m *mcpRig) field(target, path string) string {
	m.t.Helper()
	return gjson.Get(m.want("mcp show --json "+target, exitOK), path+"|@ugly").Raw
}

const mcpSchema = `{"type":"object","properties":{"zone":{"const":null},"id":{"maximum":12345678901234567890123,"multipleOf":1.10}},"required":["zone"]}`

// gatewayFile returns a version with fixed addresses, unknown fields and credentials.
func gatewayFile(name, version string) string {
	return fmt.Sprintf(`{"name": %q, "version": %q, "protocol": "http", "frontProtocol": "mcp-sse", "description": "天气",
"x-team": {"defaultCredential": "s3cret", "n": 9007199254740993},
"remoteServerConfig": {"exportPath": "/mcp", "x-remote": 1},
"backendEndpoints": [{"address": "10.0.0.7", "port": 8080, "protocol": "https"}, {"address": "api.example.com", "port": "443"}],
"resourceSpec": {"resources": [{"uri": "file:///a"}]},
"toolSpec": {
  "tools": [{"name": "forecast", "description": "Forecast of %[2]s", "inputSchema": %s, "x-tool": true}, {"name": "a.b*"}],
  "toolsMeta": {"forecast": {"templates": {"security": {"defaultCredential": "s3cret"}}, "x-meta": 2}},
  "securitySchemes": [{"id": "key", "type": "apiKey", "defaultCredential": "s3cret"}]}}
`, name, version, mcpSchema)
}

// serviceFile returns a version whose back ends are the instances of a service.
func serviceFile(name, group, service string) string {
	return fmt.Sprintf(`{"name": %q, "version": "1.0", "protocol": "mcp-sse", "toolSpec": {"tools": [{"name": "forecast"}]},
"remoteServerConfig": {"serviceRef": {"groupName": %q, "serviceName": %q}}}`, name, group, service)
}

func TestMCPList(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	m.want("mcp --json", exitOK, `{ "servers": [] }`)
	m.publish(gatewayFile("broken", "1.0"))
	m.publish(gatewayFile("weather", "1.0"))
	m.want("mcp tool weather forecast off", exitOK)
	for i := range 100 {
		m.publish(fmt.Sprintf(`{"name": "local-%d", "version": 1.0, "protocol": "stdio"}`, i))
	}
	m.want("config delete mcp-tools/"+strings.Trim(m.field("broken", "id"), `"`)+"-1.0-mcp-tools.json", exitOK)
	m.want("mcp", exitOK, "broken 1.0 http unknown unknown", "local-99 1.0 stdio 0 -", "weather 1.0 http 2 (1 off) 2", "note: cannot read broken", "is damaged")
	if got := gjson.Get(m.want("mcp list --json", exitOK), "[servers.#,servers.0.tools,servers.101.tools]").Raw; got != "[102,null,2]" {
		t.Errorf("got %s, want 102 servers, of which the first has unknown tools", got)
	}
	m.with("ROLLCALL_NAMESPACE=never-created").publish(gatewayFile("other", "2.0"))
	m.want("mcp -n *", exitOK, "never-created other 2.0 http 2 2", "public weather 1.0")
	m.want("mcp show -n * weather", exitUsage, "needs a single namespace")
	m.want("__complete mcp show wea", exitOK, "weather :4")

	m.publish(gatewayFile("broken", "1.0"))
	m.want("mcp show broken", exitOK, "forecast on")
}

func TestMCPShow(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t).with("ROLLCALL_VIA=http")
	const name = "$(weather);x"
	m.pipe(gatewayFile(name, "1.0"), "mcp publish -n dev -", exitOK)
	if got := m.want("mcp show -n dev '"+name+"'", exitOK); strings.Contains(got, "config diff") {
		t.Errorf("a single version has a diff: %s", got)
	}
	m.pipe(`{"name": "`+name+`", "version": "1.5", "protocol": "stdio"}`, "mcp publish -n dev -", exitOK)
	m.pipe(gatewayFile(name, "2.0"), "mcp publish -n dev -", exitOK)
	for _, version := range []string{"", "2.0"} {
		shown := m.want("mcp show -n dev '"+name+"' "+version, exitOK, "versions: 1.0 (latest), 1.5, 2.0", "10.0.0.7:8080 back end https /mcp",
			"forecast on zone [id] Forecast of", "key apiKey (hidden)", "'mcp-endpoints@@$(weather);x::", "from 1.0 to 2.0")
		commands := regexp.MustCompile(`: rollcall (.*)`).FindAllStringSubmatch(shown, -1)
		if len(commands) != 2 {
			t.Fatalf("want two commands in %s", shown)
		}
		m.want(commands[0][1], exitOK, "10.0.0.7:8080")
		got := run(t, Process{Environ: m.environ}, strings.Fields(commands[1][1])...)
		if got.code != exitDiffers || !regexp.MustCompile(`(?ms)^-[^\n]*Forecast of 1\.0.*^\+[^\n]*Forecast of 2\.0`).MatchString(got.stdout) {
			t.Errorf("%s: got %+v, want the change from 1.0 to 2.0", commands[1][1], got)
		}
	}
	m.want("mcp show -n dev '"+name+"' 9", exitFailed, `rollcall: version "9" of the MCP server`)
	m.want("mcp show weather", exitFailed, `rollcall: MCP server "weather" not found in the namespace public`)
}

func TestMCPShowMasksAsTheConsoleDoes(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	m.publish(`{"name": "w", "version": "1", "protocol": "mcp-sse", "repository": {"url": "https://u:s3cret@git.example/w"},
"backendEndpoints": [{"address": "10.0.0.7", "port": 1}], "remoteServerConfig": {"exportPath": "/sse?key=s3cret",
"frontEndpointConfigList": [{"endpointType": "DIRECT", "endpointData": "https://u:s3cret@gw.example", "path": "/plain"}]}}`)
	m.want("mcp show w", exitOK, "10.0.0.7:1 back end - /sse?••••••", "••••••@gw.example:443 front end - /plain", "repository: ••••••@git.example/w")
	m.want("mcp show --json w", exitOK, "/sse?key=s3cret")
}

func TestMCPTextsCannotControlTheTerminal(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	const text = `"a\u001b[2J\u009b\u202e\u007f\t\r\nb"`
	file := strings.ReplaceAll(`{"name": "w", "version": "1", "protocol": @, "frontProtocol": @, "description": @, "repository": {"url": @},
"remoteServerConfig": {"exportPath": @}, "backendEndpoints": [{"address": "10.0.0.7", "port": 1, "protocol": @}],
"toolSpec": {"tools": [{"name": @, "description": @, "inputSchema": {"properties": {@: {}}}}], "securitySchemes": [{"id": @, "type": @}]}}`, "@", text)
	m.publish(strings.NewReplacer(`\u009b`, "\u009b", `\u202e`, "\u202e", `\u007f`, "\u007f").Replace(file))
	for _, line := range []string{"mcp", "mcp --json", "mcp show w"} {
		m.want(line, exitOK, "[2J")
	}
	if got := m.field("w", "description"); gjson.Parse(got).Str != gjson.Parse(text).Str {
		t.Errorf("got the description %s, want %s", got, text)
	}
}

func TestMCPChangesNothingElse(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	m.publish(gatewayFile("weather", "1.0"), "published weather 1.0 with 2 tools; it is the latest version")
	m.publish(gatewayFile("weather", "2.0"), "the latest version is still 1.0", "rollcall mcp latest weather 2.0")
	m.want("disable mcp-endpoints@@weather::2.0 10.0.0.7:8080", exitOK) // the detail now lacks this address
	first, second := m.field("weather 1.0", "@this"), m.field("weather 2.0", "@this")
	check := func(wantFirst, wantSecond string) {
		t.Helper()
		for version, want := range map[string]string{"1.0": wantFirst, "2.0": wantSecond} {
			if got := m.field("weather "+version, "@this"); got != want {
				t.Errorf("version %s:\n got %s\nwant %s", version, got, want)
			}
		}
	}
	off := strings.NewReplacer(`"enabled":true,"templates"`, `"enabled":false,"templates"`).Replace
	m.want("mcp tool --version 2.0 weather forecast off", exitOK, "switched forecast off in weather 2.0")
	check(first, off(second))
	m.want("mcp tool weather forecast off --json", exitOK, `"done": "switched off"`, `"version": "1.0"`)
	m.want("mcp tool weather forecast off", exitOK, "already off")
	check(off(first), off(second))
	m.want("mcp tool weather forecast on", exitOK, "switched forecast on in weather 1.0, 2.0")
	m.want("mcp tool --version 2.0 weather forecast off", exitOK)
	m.want("mcp tool weather forcast off", exitFailed, `has no tool "forcast"`, "rollcall mcp show weather`")
	m.want("mcp tool weather forecast no", exitUsage, "must be on or off")
	m.want("mcp tool --version '' weather forecast off", exitUsage, "--version is empty")
	m.want("mcp latest weather 3.0", exitFailed, `version "3.0"`)
	check(first, off(second))

	m.want("mcp latest weather 2.0", exitOK, "2.0 is now the latest version of weather, instead of 1.0")
	m.want("mcp latest weather 2.0", exitOK, "already the latest")
	for _, path := range []string{"toolSpec", "resourceSpec", "x-team", "remoteServerConfig", "backendEndpoints", "capabilities"} {
		if got, want := m.field("weather", path), gjson.Get(off(second), path).Raw; got != want || want == "" {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
	m.want("mcp tool weather a.b* off", exitOK)
	m.want("enable mcp-endpoints@@weather::2.0 10.0.0.7:8080", exitOK)
	m.want("mcp show weather", exitOK, "a.b* off", "10.0.0.7:8080", "api.example.com:443")
}

func TestMCPPublishReplacesFixedAddresses(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	file := func(addresses string) string {
		return `{"name":"two","version":"1","protocol":"mcp-sse","backendEndpoints":[` + addresses + "]}"
	}
	const first, second = `{"address":"192.0.2.1","port":1}`, `{"address":"192.0.2.2","port":2}`
	wantPorts := func(m *mcpRig, want string) {
		t.Helper()
		if got := m.field("two", "[backendEndpoints.#.port,excludedEndpoints.#.port]"); got != want {
			t.Errorf("got the served and the excluded ports %s, want %s", got, want)
		}
	}
	m.publish(file(first + "," + second))
	m.pipe(file(`{"address":"192.0.2.3","port":3},{"address":"bad host","port":1}`), "mcp publish -", exitFailed, "bad host")
	m.want("drain --wait 0s 192.0.2.2:2", exitOK)
	wantPorts(m, "[[1],[2]]")

	other := m.with("ROLLCALL_NAMESPACE=copy")
	other.publish(m.want("mcp show --json two", exitOK))
	wantPorts(other, "[[1,2],[]]")
	m.publish(file(first))
	wantPorts(m, "[[1],[]]")
	spec := "mcp-server/" + strings.Trim(m.field("two", "id"), `"`) + "-1-mcp-server.json"
	m.want("config delete "+spec, exitOK, "fixed addresses of this MCP server are not changed")
	m.want("mcp show two", exitFailed, "is damaged; roll it back")
	m.want("config rollback "+spec, exitOK, "fixed addresses of this MCP server are not changed")
}

func TestMCPRollbackWarnsOfFixedAddresses(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	file := `{"name":"w","version":"1","protocol":"mcp-sse","backendEndpoints":[{"address":"192.0.2.1","port":8080}]}`
	m.publish(`{"name":"w","version":"0","protocol":"stdio"}`)
	m.publish(file)
	between := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	waittest.Until(t, "the clock advances", func() bool { return time.Since(between) > time.Millisecond })
	m.publish(strings.Replace(file, "8080", "9090", 1))
	m.want("config rollback --dry-run --to "+between.Format(time.RFC3339Nano), exitDiffers, "fixed addresses of this MCP server are not changed")
}

func TestMCPSwitchesInLaterVersions(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	m.publish(gatewayFile("weather", "1.0"))
	m.publish(gatewayFile("weather", "2.0"))
	m.want("mcp tool weather forecast off", exitOK, "switched forecast off in weather 1.0, 2.0")
	m.publish(gatewayFile("weather", "3.0"), "the tool forecast stays switched off", "--version 3.0 weather forecast on")
	m.want("mcp show --version 3.0 weather", exitOK, "version: 3.0", "forecast off")
	m.want("mcp show --version 3.0 weather 2.0", exitUsage, "give only one")
	m.publish(strings.Replace(gatewayFile("weather", "4.0"), `"x-meta"`, `"enabled": true, "x-meta"`, 1))
	m.want("mcp latest weather 4.0", exitOK, "forecast is off in 1.0, but on in 4.0")
}

func TestMCPPathsOfBackends(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	const file = `{"name":"docs","version":"1","protocol":"mcp-streamable","backendEndpoints":[{"address":"::1","port":80,"path":"/mcp"}]}`
	m.publish(file)
	m.want("mcp show docs", exitOK, "[::1]:80 back end - /mcp")
	printed := m.want("mcp show --json docs", exitOK)
	m.pipe(strings.Replace(printed, `"path": "/mcp"`, `"path": "/v2"`, 1), "mcp publish -", exitFailed, `another "path" than "exportPath"`)
	m.publish(strings.ReplaceAll(printed, `"/mcp"`, `"/v2"`))
	m.want("mcp show docs", exitOK, "back end - /v2")
	m.publish(strings.Replace(file, `,"path":"/mcp"`, "", 1), "the endpoints have no path")
	m.publish(strings.Replace(file, "mcp-streamable", "streamable-http", 1), `warning: clients and gateways skip a server whose "protocol" is "streamable-http"`)
}

func TestMCPDeletesWhatAFailureHasLeft(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	m.publish(gatewayFile("weather", "1.0"))
	id := strings.Trim(m.field("weather", "id"), `"`)
	m.want("config delete mcp-server/"+id+"-1.0-mcp-server.json", exitOK)
	m.want("config delete mcp-server-versions/"+id+"-mcp-versions.json", exitOK)
	m.want("mcp delete weather", exitFailed, "the fixed addresses that remain of public/weather@1.0", "nothing was changed")
	m.want("mcp delete --yes weather", exitOK, "deleted the fixed addresses that remained of 1 version of weather")
	m.want("mcp delete --yes weather", exitFailed, `"weather" not found`)
}

func TestMCPSwitchesAtOnce(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	m.publish(`{"name":"files","version":"1","protocol":"stdio","toolSpec":{"tools":[{"name":"a"},{"name":"b"},{"name":"c"},{"name":"d"}]}}`)
	for _, state := range []string{"off", "on", "off"} {
		var people sync.WaitGroup
		for _, tool := range []string{"a", "b", "c", "d"} {
			people.Go(func() { m.want("mcp tool files "+tool+" "+state, exitOK, "switched") })
		}
		people.Wait()
		want := "[" + strings.Join(slices.Repeat([]string{fmt.Sprint(state == "on")}, 4), ",") + "]"
		if got := m.field("files", "toolSpec.toolsMeta.@values.#.enabled"); got != want {
			t.Fatalf("got the switches %s, want %s", got, want)
		}
	}
}

func TestMCPRoundTrip(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	front := `"frontEndpointConfigList": [{"endpointType": "REF", "endpointData": {"namespaceId": "public", "serviceName": "gateway"}}], "x-remote"`
	m.publish(strings.Replace(gatewayFile("weather", "1.0"), `"x-remote"`, front, 1))
	file := m.want("mcp show --json weather", exitOK)
	m.publish(file)
	if got := m.want("mcp show --json weather", exitOK); got != file {
		t.Errorf("publishing a version again has changed it:\n%s\nwant\n%s", got, file)
	}
	for _, other := range []*mcpRig{m.with("ROLLCALL_NAMESPACE=prod"), newMCPRig(t)} {
		other.pipe(file, "mcp publish --json -", exitOK, `"done": "created"`)
		other.pipe(file, "mcp publish --json -", exitOK, `"done": "updated"`)
		for _, path := range []string{"backendEndpoints", "toolSpec", "resourceSpec", "x-team"} {
			if got, want := other.field("weather", path), m.field("weather", path); got != want {
				t.Errorf("%s: got %s, want %s", path, got, want)
			}
		}
		if got := other.field("weather", "toolSpec.tools.0.inputSchema"); got != mcpSchema {
			t.Errorf("got the schema %s, want %s", got, mcpSchema)
		}
		if got := other.field("weather", "remoteServerConfig.frontEndpointConfigList.0.endpointData.namespaceId"); got != other.field("weather", "namespaceId") {
			t.Errorf("the front end is in the namespace %s", got)
		}
	}

	m.pipe(strings.Replace(file, `"1.0"`, `"2.0"`, 1), "mcp publish -", exitFailed, `"version" is "2.0", but "versionDetail" has the version "1.0"`)
	m.publish(strings.ReplaceAll(file, "10.0.0.7", "10.0.0.8"))
	m.publish(strings.Replace(file, `"1.0"`, `"2.0"`, 2), "it is the latest version")
	m.publish(strings.Replace(file, `"weather"`, `"climate"`, 1))
	for target, want := range map[string]string{"weather 1.0": "10.0.0.8", "weather 2.0": "10.0.0.7", "climate": "10.0.0.7"} {
		if got := m.field(target, "backendEndpoints.#.address"); got != `["`+want+`","api.example.com"]` {
			t.Errorf("%s has the addresses %s, want %s and api.example.com", target, got, want)
		}
	}
}

func TestMCPProvidersStayProviders(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t).with("ROLLCALL_VIA=http")
	runSteps(t, m.environ, stopExpiry())
	for name, service := range map[string]string{"wrapper": "DEFAULT_GROUP@@wrapper::1.0", "java": "mcp-endpoints@@java::1.0"} {
		group, short, _ := strings.Cut(service, "@@")
		m.publish(serviceFile(name, group, short), "no healthy, enabled back end")
		m.want("register "+service+" 10.0.0.7:8080", exitOK)
		m.publish(m.want("mcp show --json "+name, exitOK, "10.0.0.7"))
		m.with("ROLLCALL_NAMESPACE=prod").publish(m.want("mcp show --json "+name, exitOK), "no healthy, enabled back end")
		m.want("mcp tool "+name+" forecast off", exitOK)
		m.want("deregister "+service+" 10.0.0.7:8080", exitOK)
		m.want("mcp show "+name, exitOK, "no back end is healthy", "forecast off")
	}
	m.publish(strings.Replace(m.want("mcp show --json java", exitOK), `"1.0"`, `"2.0"`, 2))
	m.want("mcp show java 2.0", exitOK, "service: mcp-endpoints@@java::2.0")
}

func TestMCPFiles(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	help := m.want("mcp publish --help", exitOK)
	m.publish(regexp.MustCompile(`(?ms)^  \{$.*?^  \}$`).FindString(help), "published orders 1.0.0 with 1 tool;")
	m.want("mcp show orders", exitOK, "10.0.0.7:8080", "list_orders on")

	file := gatewayFile("weather", "1.0")
	for form, content := range textfiletest.Forms(file) {
		m.want("mcp publish '"+textfiletest.Save(t, content)+"'", exitOK)
		m.publish(content)
		if got := m.field("weather", "description"); got != `"天气"` {
			t.Errorf("%s: got the description %s", form, got)
		}
	}
	before := m.want("export", exitOK)
	for _, tt := range []struct{ old, replacement, want string }{
		{file, " \n", "standard input: it is empty"},
		{file, "[" + file + "]", `needs one object with a "name"`},
		{file, file + file, "line 10 is not valid JSON"},
		{file, `{"name": "w", "version": "1", "protocol": "stdio", "tools": [{}]}`, `write them as "toolSpec"`},
		{file, `{"name": "weather", "version": "1.0", "protocol": "stdio", "functions": [{}]}`, "would remove the 2 tools"},
		{file, `{"name": "io.example/w", "version": "1", "remotes": [{"type": "sse", "url": "https://mcp.example.com"}]}`, "is a server.json"},
		{file, `{"name": "w", "version": "1", "protocol": "stdio", "toolSpec": {"result": {"tools": [{"name": "a"}]}}}`, `write them as "toolSpec"`},
		{`"toolSpec"`, `"toolSpecification"`, `write them as "toolSpec"`},
		{`"tools"`, `"Tools"`, `write them as "toolSpec"`},
		{`"resourceSpec"`, `"resourceSpecification"`, `write "resourceSpec"`},
		{`"toolsMeta"`, `"tool_meta"`, `write "toolsMeta"`},
		{`"inputSchema"`, `"input_schema"`, `write "inputSchema"`},
		{`"x-meta": 2`, `"enable": false`, `write "enabled"`},
		{`{"name": "a.b*"}`, `{"type": "function", "function": {"name": "a"}}`, `toolSpec.tools[1] has no "name"`},
		{`"a.b*"`, `"forecast"`, "the name of an earlier tool"},
		{`"api.example.com"`, `"https://api.example.com"`, "needs only a host name"},
		{`"port": "443"`, `"port": 443, "protocol": "http"`, "make them equal"},
		{`"port": "443"`, `"port": 443, "headers": [{"name": "a"}]`, `has "headers", which clients would not get`},
		{`"x-remote": 1`, `"serviceRef": {"serviceName": "orders"}`, "remove one of them"},
		{`"protocol": "http"`, `"protocol": "stdio"`, `cannot have "backendEndpoints"`},
		{`"x-meta": 2`, `"invokeContext": {"a": {}}`, "toolSpec.toolsMeta.forecast.invokeContext.a must be a string"},
		{"天气", "\xcc\xec\xc6\xf8", "line 1 is not UTF-8 text"},
		{`"x-remote": 1`, `"x-remote": 1,`, "line 3 is not valid JSON"},
		{`"version"`, `"release"`, `"version" is missing`},
		{`"1.0"`, `"1+0"`, `"1+0" cannot be the version`},
		{`"backendEndpoints"`, `"endpoints"`, `every "protocol" but stdio needs`},
		{`"443"`, `70000`, `backendEndpoints[1] needs`},
		{`"name": "a.b*"`, `"name": []`, "standard input: toolSpec.tools[1].name must be a string"},
	} {
		m.pipe(strings.Replace(file, tt.old, tt.replacement, 1), "mcp publish -", exitFailed, tt.want)
	}
	if m.want("export", exitOK) != before {
		t.Error("a refused file has changed the data")
	}
	m.want("mcp publish missing.json", exitFailed, "missing.json")

	m.publish(strings.Replace(file, "Forecast of 1.0", strings.Repeat("x", 2<<20), 1))
	m.want("mcp tool weather forecast off", exitOK)
}

func TestMCPDelete(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	for _, version := range []string{"1.0", "2.0", "3.0"} {
		m.publish(gatewayFile("weather", version))
	}
	m.want("mcp delete weather 1.0", exitFailed, "version 1.0, the latest,", "nothing was changed", "--accept 'mcp-deletion public/weather@1.0'")
	m.want("mcp delete --yes weather 9", exitFailed, `version "9" of the MCP server "weather" not found`)
	m.want("mcp delete --yes climate", exitFailed, `"climate" not found`)
	m.want("mcp delete --yes weather ''", exitUsage, "argument 2 is empty")
	m.want("mcp delete --yes -n '' weather", exitUsage, "--namespace is empty")
	m.want("mcp delete --yes weather 1.0", exitOK, "the latest version is now 3.0")

	m.want("config delete mcp-server/"+strings.Trim(m.field("weather", "id"), `"`)+"-3.0-mcp-server.json", exitOK)
	m.want("mcp delete --yes --json weather 3.0", exitOK, `"done": "deleted"`, `"latest": "2.0"`)
	m.want("mcp delete --yes weather", exitOK, "deleted the MCP server weather with 1 version")
	m.want("mcp --json", exitOK, `"servers": []`)
}

func TestMCPLogins(t *testing.T) {
	t.Parallel()
	const password = "plum tree in winter"
	nobody := newMCPRig(t, func(c *server.Config) {
		c.Auth.Enabled, c.Auth.AdminPassword, c.Auth.Guard.Anonymous = true, password, true
	})
	admin := nobody.with("ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+textfiletest.Save(t, password))
	admin.publish(gatewayFile("weather", "1.0"))
	admin.publish(serviceFile("billing", "PAY", "billing"))
	admin.with("ROLLCALL_NAMESPACE=prod").publish(gatewayFile("hidden", "1.0"))
	wrong := admin.with("ROLLCALL_PASSWORD_FILE=" + textfiletest.Save(t, "another password"))
	for _, line := range []string{"mcp", "mcp show weather", "mcp publish -"} {
		nobody.pipe(gatewayFile("weather", "1.0"), line, exitFailed, "requires a login")
		wrong.pipe(gatewayFile("weather", "1.0"), line, exitFailed, "check the user name and the password")
	}

	token := func(name, permission string) *mcpRig {
		return nobody.with("ROLLCALL_TOKEN=" + admin.want("tokens add "+name+" --allow '"+permission+"'", exitOK))
	}
	reader := token("reader", "r public:mcp-*:*")
	reader.want("mcp", exitOK, "billing 1.0 mcp-sse unknown unknown", "weather 1.0 http 2 2", "public:PAY:naming/billing")
	if got := reader.want("mcp -n *", exitOK, "public weather"); strings.Contains(got, "hidden") {
		t.Errorf("the list has a forbidden namespace: %s", got)
	}
	reader.want("mcp tool weather forecast off", exitFailed, "no permission", "public:mcp-*:")
	writer := token("writer", "w public:mcp-*:*")
	writer.publish(gatewayFile("weather", "2.0"), "published weather 2.0")
	writer.pipe(`{"name": "weather", "version": "2.0", "protocol": "stdio"}`, "mcp publish -", exitFailed, "tools that it would remove")
	writer.publish(`{"name": "weather", "version": "2.0", "protocol": "stdio", "toolSpec": {"tools": []}}`, "published weather 2.0")
	token("owner", "rw public:mcp-*:*").want("mcp delete --yes billing", exitOK)
}

// TestMCPRequests checks that the commands identify themselves, so that they count as no look-up.
func TestMCPRequests(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	target, err := url.Parse(m.url)
	if err != nil {
		t.Fatal(err)
	}
	var status atomic.Int32
	proxy := newFakeServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refusal := int(status.Load()); refusal != 0 {
			w.WriteHeader(refusal)
			return
		}
		if r.UserAgent() != opsv1.CommandApp || strings.Contains(r.URL.RawQuery, "s3cret") {
			t.Errorf("%s %s by %s", r.Method, r.URL, r.UserAgent())
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	m = m.with("ROLLCALL_SERVER=" + proxy.URL)
	m.publish(gatewayFile("weather", "1.0"))
	runAll := func(code int, want string) {
		for _, line := range []string{"publish -", "list", "show weather", "tool weather forecast off", "latest weather 2.0", "delete --yes weather 1.0"} {
			m.pipe(gatewayFile("weather", "2.0"), "mcp "+line, code, want)
		}
	}
	runAll(exitOK, "weather")
	status.Store(http.StatusNotFound)
	runAll(exitFailed, "has no API for MCP servers")
}

func mcpObjections() []objectionCase {
	return []objectionCase{{confirm.MCPDeletion, func(t *testing.T) (Process, []string, func()) {
		m := newMCPRig(t)
		m.publish(gatewayFile("weather", "1.0"))
		return Process{Environ: m.environ}, []string{"mcp", "delete", "weather"}, func() { m.publish(gatewayFile("weather", "2.0")) }
	}}}
}
