package golden

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

const (
	localIP   = "127.0.0.1"
	javaAgent = "Nacos-Java-Client:v2.5.1"
)

type (
	object    = map[string]any
	arguments map[string]string
)

func parseArguments(words []string) arguments {
	args := arguments{}
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		args[key] = value
	}
	return args
}

func (a arguments) has(key string) bool {
	_, ok := a[key]
	return ok
}

func (a arguments) or(key, fallback string) string { return cmp.Or(a[key], fallback) }

// only returns the arguments with the given keys.
func (a arguments) only(keys ...string) arguments {
	some := arguments{}
	for _, key := range keys {
		if a.has(key) {
			some[key] = a[key]
		}
	}
	return some
}

// merged returns the entries of all maps. Later maps take precedence.
func merged[M ~map[string]V, V any](all ...M) M {
	result := M{}
	for _, one := range all {
		maps.Copy(result, one)
	}
	return result
}

// world is what all sequences of a replay share.
type world struct {
	members []*servertest.Server
	client  *http.Client
	ports   []int    // of the addresses 1 to 4, which answer probes
	fields  sync.Map // has "METHOD PATH FIELD" for the fields of all answers
}

func newWorld(t *testing.T, members []*servertest.Server) *world {
	w := &world{members: members, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 32}}}
	t.Cleanup(w.client.CloseIdleConnections)
	for range 4 {
		probed := httptest.NewServer(http.NotFoundHandler())
		t.Cleanup(probed.Close)
		w.ports = append(w.ports, probed.Listener.Addr().(*net.TCPAddr).Port)
	}
	return w
}

func (w *world) noteFields(prefix string, v gjson.Result) {
	if v.Type != gjson.JSON {
		return
	}
	for key, item := range v.ForEach {
		if v.IsArray() {
			w.noteFields(prefix, item)
			continue
		}
		w.fields.LoadOrStore(prefix+key.Str, true)
		w.noteFields(prefix+key.Str+".", item)
	}
}

// stage sends the requests of one sequence.
type stage struct {
	*world
	t           *testing.T
	name, group string
	member      *servertest.Server // gets the present step
}

// on returns a stage that sends to another member.
func (st stage) on(member *servertest.Server) *stage {
	st.member = member
	return &st
}

type reply struct {
	status int
	body   string
}

func (r reply) get(path string) gjson.Result { return gjson.Get(r.body, path) }

// outcome returns success or refusal with its code, without the text.
func (r reply) outcome() string {
	code := ""
	if r.body == "false" {
		code = r.body
	} else if gjson.Valid(r.body) {
		code = r.get("code").Raw
	}
	return strings.TrimSpace(fmt.Sprint(r.status, " ", code))
}

func (st *stage) get(path string, params arguments) reply {
	return st.call("", "GET", path, params, nil)
}

// call sends parameters to a path below /nacos, with the User-Agent of an actor.
func (st *stage) call(actor, method, path string, params, header arguments) reply {
	form := url.Values{}
	for key, value := range params {
		form.Set(key, value)
	}
	agents := arguments{"sdk": javaAgent, "h": "Nacos-Java-Client:v1.4.8", "console": "Mozilla/5.0"}
	header = merged(header, arguments{"User-Agent": agents.or(actor, "curl/8.5.0")})
	var r reply
	if method == "POST" || method == "PUT" {
		header["Content-Type"] = "application/x-www-form-urlencoded"
		r = st.send(method, "/nacos"+path, form.Encode(), header)
	} else {
		r = st.send(method, "/nacos"+path+"?"+form.Encode(), "", header)
	}
	if r.status == 200 {
		st.noteFields(method+" "+path+" ", gjson.Parse(r.body))
	}
	return r
}

func (st *stage) send(method, target, body string, header arguments) reply {
	request, err := http.NewRequestWithContext(st.t.Context(), method, st.member.URL()+target, strings.NewReader(body))
	if err != nil {
		st.t.Fatal(err)
	}
	for key, value := range header {
		request.Header.Set(key, value)
	}
	response, err := st.client.Do(request)
	if err != nil {
		st.t.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		st.t.Fatal(err)
	}
	return reply{response.StatusCode, string(answer)}
}

// connection is a gRPC client.
type connection struct {
	*grpctest.Client
	t      *testing.T
	id     string
	member *servertest.Server
	stream *grpctest.Stream
	last   sync.Map // the last unread message of each kind
}

func (st *stage) connect(module string) *connection {
	c := &connection{Client: grpctest.Dial(st.t, st.member.Addr()), t: st.t, member: st.member}
	c.id = c.ask("ServerCheckRequest", object{}).Get("connectionId").Str
	c.stream = c.Open(st.t)
	c.stream.Say(st.t, "ConnectionSetupRequest", asJSON(object{"clientVersion": javaAgent, "labels": object{"source": "sdk", "module": module}}))
	var answering sync.WaitGroup
	answering.Go(c.acknowledge)
	st.t.Cleanup(answering.Wait)
	waittest.Until(st.t, "the connection is registered", func() bool { return c.tell("HealthCheckRequest", object{}) == "200" })
	return c
}

func (c *connection) ask(kind string, body object) gjson.Result {
	return gjson.ParseBytes(c.Call(c.t, kind, asJSON(body)).Body)
}

// tell returns the codes of the answer to a request.
func (c *connection) tell(kind string, body object) string {
	answer := c.ask(kind, body)
	if answer.Get("resultCode").Int() == 200 {
		return "200"
	}
	return answer.Get("resultCode").Raw + " " + answer.Get("errorCode").Raw
}

// acknowledge answers all messages of the server until the test ends.
func (c *connection) acknowledge() {
	for {
		select {
		case <-c.t.Context().Done():
			return
		case frame := <-c.stream.Frames():
			if frame.Err != nil {
				return
			}
			body := gjson.ParseBytes(frame.Body)
			c.last.Store(frame.Type, body)
			ack := object{"resultCode": 200, "requestId": body.Get("requestId").Value()}
			c.stream.Say(c.t, strings.Replace(frame.Type, "Request", "Response", 1), asJSON(ack))
		}
	}
}

// received returns the last message of a kind since the previous call, if any.
func (c *connection) received(kind string) gjson.Result {
	message, _ := c.last.LoadAndDelete(kind)
	body, _ := message.(gjson.Result)
	return body
}
