package golden

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// service is the [subject] of a sequence about instances.
type service struct {
	*stage
	cluster     string
	key, joined arguments // the two ways to name the service
	caller      *connection
	pushed      gjson.Result           // the last list that the caller has got; absent before it subscribes
	clients     map[string]*connection // by actor
	redo        map[string]func() string
	beating     map[string]bool // the addresses of the actor h
}

func newService(st *stage, cluster string) *service {
	return &service{
		stage: st, cluster: cluster, caller: st.connect("naming"),
		key:     arguments{"serviceName": st.name, "groupName": st.group},
		joined:  arguments{"serviceName": st.group + "@@" + st.name},
		clients: map[string]*connection{}, redo: map[string]func() string{}, beating: map[string]bool{},
	}
}

func (s *service) act(actor, verb string, args arguments) (answer string) {
	if actor == "a" || actor == "b" {
		answer = s.actOverGRPC(actor, verb, args)
	} else {
		answer = s.actOverHTTP(actor, verb, args)
	}
	if (verb == "register" || verb == "batch") && !s.pushed.Exists() { // sooner, Nacos would create the service
		s.pushed = s.caller.ask("SubscribeServiceRequest", s.request(object{"subscribe": true, "clusters": ""}))
	}
	for _, path := range []string{"/instance", "/service", "/catalog/service"} { // for their fields
		s.get("/v1/ns"+path, merged(s.key, s.place("1")))
	}
	return answer
}

func (s *service) request(fields object) object {
	return merged(object{"namespace": "public", "serviceName": s.name, "groupName": s.group}, fields)
}

func (s *service) port(at string) int { return s.ports[at[0]-'1'] }

func (s *service) place(at string) arguments {
	return arguments{"ip": localIP, "port": strconv.Itoa(s.port(at)), "clusterName": s.cluster}
}

// metadataOf reads the argument meta=a:1,b:2.
func metadataOf(args arguments) object {
	metadata := object{}
	for entry := range strings.SplitSeq(args["meta"], ",") {
		if key, value, ok := strings.Cut(entry, ":"); ok {
			metadata[key] = value
		}
	}
	return metadata
}

func (s *service) instance(at string, args arguments) object {
	weight, _ := strconv.Atoi(args.or("weight", "1"))
	return object{
		"ip": localIP, "port": s.port(at), "clusterName": s.cluster, "weight": weight, "metadata": metadataOf(args),
		"healthy": true, "enabled": args["enabled"] != "false", "ephemeral": args["ephemeral"] != "false",
	}
}

func (s *service) actOverGRPC(actor, verb string, args arguments) string {
	instances := []object{}
	for _, at := range args["at"] {
		instances = append(instances, s.instance(string(at), args))
	}
	kind := "InstanceRequest"
	if args["ephemeral"] == "false" {
		kind = "PersistentInstanceRequest"
	}
	switch verb {
	case "register":
		s.redo[actor] = func() string {
			return s.tell(actor, kind, object{"type": "registerInstance", "instance": instances[0]})
		}
	case "batch":
		s.redo[actor] = func() string {
			return s.tell(actor, "BatchInstanceRequest", object{"type": "batchRegisterInstance", "instances": instances})
		}
	case "deregister":
		delete(s.redo, actor)
		return s.tell(actor, kind, object{"type": "deregisterInstance", "instance": instances[0]})
	case "close":
		delete(s.redo, actor)
		s.disconnect(actor)
	case "reconnect":
		s.disconnect(actor)
	}
	if s.redo[actor] == nil {
		return "200"
	}
	return s.redo[actor]()
}

func (s *service) tell(actor, kind string, fields object) string {
	if s.clients[actor] == nil {
		s.clients[actor] = s.connect("naming")
	}
	s.member = s.clients[actor].member
	return s.clients[actor].tell(kind, s.request(fields))
}

// disconnect ends the connection of an actor, and waits until its instances have gone.
func (s *service) disconnect(actor string) {
	c := s.clients[actor]
	if c == nil {
		return
	}
	delete(s.clients, actor)
	c.Close()
	for _, member := range s.members {
		waittest.Until(s.t, "the instances of the connection are gone", func() bool { return !strings.Contains(s.inspect(member).body, c.id) })
	}
}

// inspect returns all instances with their owners and overrides.
func (s *service) inspect(member *servertest.Server) reply {
	return s.on(member).send("GET", "/rollcall/v1/instances?service="+s.name+"&group="+s.group, "", nil)
}

func (s *service) actOverHTTP(actor, verb string, args arguments) string {
	routes := arguments{
		"register": "POST /instance", "deregister": "DELETE /instance", "put": "PUT /instance", "patch": "PATCH /instance",
		"beat": "PUT /instance/beat", "health": "PUT /health/instance", "no-probe": "PUT /cluster",
		"tag": "PUT /instance/metadata/batch", "untag": "DELETE /instance/metadata/batch",
		"create-service": "POST /service", "put-service": "PUT /service", "delete-service": "DELETE /service",
	}
	method, path, _ := strings.Cut(routes[verb], " ")
	root := "/v1/ns"
	if actor == "v2" {
		root = "/v2/ns"
	}
	params := s.parameters(actor, verb, args)
	if params == nil {
		return "no row"
	}
	delete(params, args["omit"])
	if actor == "h" && !args.has("ephemeral") {
		s.beating[args["at"]] = verb != "deregister"
	}
	answer := s.call(actor, method, root+path, params, nil).outcome()
	if path != "/service" {
		return answer
	}
	settings := s.get("/v1/ns/service", s.key)
	if settings.status != 200 {
		return answer + `, then "absent"`
	}
	metadata := strings.NewReplacer(":", ": ", ",", ", ").Replace(settings.get("metadata").Raw)
	return fmt.Sprintf("%s, then [%s, %s]", answer, settings.get("protectThreshold").Raw, metadata)
}

// parameters returns what an actor sends for a step, or nil if the console does not show the instance.
func (s *service) parameters(actor, verb string, args arguments) arguments {
	at := args.or("at", "1")
	values := args.only("weight", "enabled", "ephemeral", "healthy", "protectThreshold")
	if args.has("meta") {
		values["metadata"] = asJSON(metadataOf(args))
	}
	isBatch := verb == "tag" || verb == "untag"
	key := s.key
	if actor == "h" || args.has("joined") || isBatch && actor != "v2" {
		key = s.joined
	}
	params := merged(key, s.place(at), values)
	switch {
	case actor == "console" && verb == "put":
		return s.withShownRow(params, args)
	case actor == "sdk" && verb == "put": // NamingMaintainService sends all fields
		return merged(arguments{"weight": "1.0", "enabled": "true", "ephemeral": "true", "metadata": "{}"}, params)
	case actor == "v2" && verb == "patch":
		return merged(params, s.joined, arguments{"cluster": s.cluster})
	case verb == "beat":
		params["beat"] = asJSON(merged(s.instance(at, args), object{"cluster": s.cluster}))
	case verb == "no-probe":
		return merged(params, s.joined, arguments{"healthChecker": `{"type":"NONE"}`, "checkPort": "80", "useInstancePort4Check": "true"})
	case isBatch:
		return merged(key, values, s.selection(args))
	case strings.HasSuffix(verb, "-service"):
		params = merged(key, values)
		if actor == "sdk" || actor == "console" {
			params["selector"] = `{"type":"none"}`
		}
	}
	return params
}

// withShownRow completes an update as the console of Nacos does, which sends the whole row of the instance.
func (s *service) withShownRow(params, args arguments) arguments {
	page := s.get("/v1/ns/catalog/instances", merged(params, arguments{"pageNo": "1", "pageSize": "10"}))
	row := page.get("list.#(port==" + params["port"] + ")")
	if !row.Exists() {
		return nil
	}
	for _, name := range []string{"weight", "enabled", "ephemeral"} {
		params[name] = params.or(name, row.Get(name).Raw)
	}
	params["metadata"] = asJSON(merged(row.Get("metadata").Value().(object), metadataOf(args)))
	return params
}

// selection returns the parameters that choose the instances of a batch.
func (s *service) selection(args arguments) arguments {
	params := arguments{}
	if args.has("at") {
		named := object{"ip": localIP, "port": strconv.Itoa(s.port(args["at"])), "clusterName": s.cluster, "ephemeral": !args.has("ephemeral")}
		params["instances"] = asJSON([]object{named})
	}
	if !args.has("at") || args.has("typed") {
		params["consistencyType"] = "ephemeral"
		if args.has("ephemeral") {
			params["consistencyType"] = "persist"
		}
	}
	return params
}

func (s *service) observe(member *servertest.Server) object {
	for at, beats := range s.beating {
		if beats {
			s.on(member).call("h", "PUT", "/v1/ns/instance/beat", merged(s.joined, s.place(at)), nil)
		}
	}
	if last := s.caller.received("NotifySubscriberRequest"); last.Exists() {
		s.pushed = last
	}
	return object{
		"query": s.show(s.caller.ask("ServiceQueryRequest", s.request(object{"cluster": ""})).Get("serviceInfo.hosts")),
		"push":  s.show(s.pushed.Get("serviceInfo.hosts")),
		"v1":    s.show(s.on(member).get("/v1/ns/instance/list", s.key).get("hosts")),
		// No recording has this aspect. It makes the members agree on disabled instances too.
		"all": s.inspect(member).get("instances.#.[port,weight,enabled,metadata]").Raw,
	}
}

// show describes instances as the recordings do.
func (s *service) show(hosts gjson.Result) []string {
	lines := []string{}
	for _, host := range hosts.Array() {
		line := fmt.Sprintf("%d weight=%g", 1+slices.Index(s.ports, int(host.Get("port").Int())), host.Get("weight").Num)
		for _, flag := range []string{"enabled", "healthy", "ephemeral"} {
			if !host.Get(flag).Bool() {
				line += " " + flag + "=false"
			}
		}
		if cluster := host.Get("clusterName").Str; cluster != s.cluster {
			line += " cluster=" + cluster
		}
		metadata := host.Get("metadata").Map()
		for _, key := range slices.Sorted(maps.Keys(metadata)) {
			line += " " + key + ":" + metadata[key].Str
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return lines
}
