package golden

import (
	"cmp"
	"crypto/md5"
	"fmt"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/servertest"
)

const configsPath = "/v1/cs/configs"

// config is the [subject] of a sequence about a configuration. Its caller listens like an SDK, and is in the beta "hit".
type config struct {
	*stage
	key    arguments
	caller *connection
	cached any // what the caller has fetched after the last notice
}

func newConfig(st *stage) *config {
	c := &config{stage: st, key: arguments{"dataId": st.name, "group": st.group, "tenant": ""}, caller: st.connect("config")}
	c.observe(st.member)
	return c
}

func (c *config) request(fields object) object {
	return merged(object{"dataId": c.name, "group": c.group, "tenant": ""}, fields)
}

func (st *stage) detail(dataID string) reply {
	return st.get(configsPath, arguments{"dataId": dataID, "group": st.group, "tenant": "", "show": "all"})
}

func attributesOf(detail reply) arguments {
	found := arguments{}
	for _, name := range []string{"type", "desc", "appName", "configTags"} {
		if value := detail.get(name).Str; value != "" {
			found[name] = value
		}
	}
	return found
}

func (c *config) act(actor, verb string, args arguments) string {
	switch verb {
	case "rollback":
		return c.rollBack()
	case "clone":
		return c.clone()
	case "stop-beta":
		return c.call("", "DELETE", configsPath, merged(c.key, arguments{"beta": "true"}), nil).outcome()
	default:
		return c.change(actor, verb == "publish", args)
	}
}

// change publishes or removes the configuration.
func (c *config) change(actor string, publishes bool, args arguments) string {
	values := args.only("type", "desc", "appName", "configTags")
	if actor == "console" {
		values = merged(attributesOf(c.detail(c.name)), values)
	}
	if actor != "v2" && values.has("configTags") {
		values["config_tags"] = values["configTags"]
		delete(values, "configTags")
	}
	header := c.conditions(args)
	content := "k=" + args["k"]
	if actor == "grpc" && !publishes {
		return c.connect("config").tell("ConfigRemoveRequest", c.request(object{"tenant": args["ns"]}))
	}
	if actor == "grpc" {
		fields := object{"tenant": args["ns"], "content": content, "casMd5": header["casMd5"], "additionMap": merged(values, header.only("betaIps"))}
		return c.connect("config").tell("ConfigPublishRequest", c.request(fields))
	}
	path, namespace := configsPath, "tenant"
	if actor == "v2" {
		path, namespace = "/v2/cs/config", "namespaceId"
	}
	params := merged(c.key.only("dataId", "group"), values, arguments{namespace: args["ns"]})
	if !publishes {
		return c.call(actor, "DELETE", path, params, header).outcome()
	}
	params["content"] = content
	return c.call(actor, "POST", path, params, header).outcome()
}

// conditions returns the headers of a beta and of a compare-and-set.
func (c *config) conditions(args arguments) arguments {
	header := arguments{}
	if args.has("beta") {
		header["betaIps"] = arguments{"hit": localIP, "miss": "127.0.0.9"}[args["beta"]]
	}
	switch args["cas"] {
	case "current":
		header["casMd5"] = cmp.Or(c.detail(c.name).get("md5").Str, strings.Repeat("1", 32))
	case "stale":
		header["casMd5"] = strings.Repeat("0", 32)
	}
	return header
}

// rollBack does what the console of Nacos does for the newest row of the history.
func (c *config) rollBack() string {
	id := c.get("/v1/cs/history", merged(c.key, arguments{"search": "accurate", "pageNo": "1", "pageSize": "9"})).get("pageItems.0.id")
	if !id.Exists() {
		return "no row"
	}
	row := c.get("/v1/cs/history", merged(c.key, arguments{"nid": id.String()}))
	operation := strings.TrimSpace(row.get("opType").Str)
	if operation == "I" {
		return "I " + c.call("", "DELETE", configsPath, c.key, nil).outcome()
	}
	params := merged(c.key, arguments{"content": row.get("content").Str, "appName": row.get("appName").Str})
	for _, name := range []string{"type", "config_tags", "c_desc"} {
		if value := gjson.Get(row.get("extInfo").Str, name).Str; value != "" {
			params[strings.TrimPrefix(name, "c_")] = value
		}
	}
	return operation + " " + c.call("", "POST", configsPath, params, nil).outcome()
}

func (c *config) clone() string {
	source := c.detail(c.name)
	if !source.get("content").Exists() {
		return "no row"
	}
	body := asJSON([]object{{"cfgId": source.get("id").Value(), "dataId": c.name + "-copy", "group": c.group}})
	answer := c.send("POST", "/nacos"+configsPath+"?clone=true&tenant=public&policy=OVERWRITE&namespaceId=", body, arguments{"Content-Type": "application/json"})
	copied := c.detail(c.name + "-copy")
	var differing []string
	for _, name := range []string{"appName", "configTags", "content", "desc", "type"} {
		if source.get(name).Str != copied.get(name).Str {
			differing = append(differing, "'"+name+"'")
		}
	}
	return fmt.Sprintf("%s, the copy differs in [%s]", answer.outcome(), strings.Join(differing, ", "))
}

func (c *config) observe(member *servertest.Server) object {
	const notFound = 300
	noticed := c.caller.received("ConfigChangeNotifyRequest").Exists()
	answer := c.caller.ask("ConfigQueryRequest", c.request(nil))
	seen := object{"query": answer.Get("errorCode").Int(), "detail": attributesOf(c.on(member).detail(c.name))}
	if answer.Get("resultCode").Int() == 200 {
		seen["query"] = []string{answer.Get("content").Str, answer.Get("md5").Str[:6]}
		seen["type"] = answer.Get("contentType").Value()
	}
	if noticed || c.cached == nil {
		c.cached = seen["query"]
		contexts := []object{c.request(object{"md5": answer.Get("md5").Str})}
		if c.caller.ask("ConfigBatchListenRequest", object{"listen": true, "configListenContexts": contexts}).Get("changedConfigs.0").Exists() {
			c.cached = nil
		}
	}
	seen["push"] = c.cached
	switch read := c.on(member).get(configsPath, c.key); read.status {
	case 200:
		seen["v1"] = []string{read.body, fmt.Sprintf("%.3x", md5.Sum([]byte(read.body)))}
	case 404:
		seen["v1"] = notFound
	default:
		seen["v1"] = []any{read.status, read.body}
	}
	return seen
}
