//go:build integration

package console_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
)

// application is a process of the fleet that uses the Java SDK of 2.x.
type application struct {
	namespace, group, name, version, ip string
	calls                               []string // services that it subscribes to
	configs                             []string // data IDs that it listens to
	interfaces                          []string // of Dubbo, which it provides instead of a service with its name
	fragile                             bool     // it crashes when it has fetched a content with "broken"
	stuck                               bool     // it does not fetch new versions of them
}

// javaClient is the connection of an application.
type javaClient struct {
	application
	conn   *grpctest.Client
	stream *grpctest.Stream
	token  string
}

// connect starts an application on the next member, and returns a function that deregisters and
// disconnects it.
func (f *fleet) connect(a application) (stop func()) {
	f.t.Helper()
	f.clients++
	a.group = cmp.Or(a.group, "DEFAULT_GROUP")
	c := &javaClient{application: a, conn: grpctest.Dial(f.t, f.members[f.clients%len(f.members)].Addr()), token: f.tokens["alice"]}
	c.stream = c.conn.Open(f.t)
	c.stream.Send(f.t, c.message(grpcv2.ConnectionSetup,
		fmt.Sprintf(`{"clientVersion":"Nacos-Java-Client:v2.5.1","tenant":%q,"labels":{"module":"naming","AppName":%q},"abilityTable":{}}`, a.namespace, a.name)))
	c.stream.Expect(f.t, grpcv2.SetupAck)
	f.running.Go(func() { c.answer(f.t) })
	instance := func(action string) {
		for _, service := range a.interfaces {
			c.must(f.t, "InstanceRequest", fmt.Sprintf(`{"namespace":%q,"groupName":%q,"serviceName":%q,"type":%q,"instance":{"ip":%q,"port":20880,`+
				`"weight":1,"healthy":true,"enabled":true,"ephemeral":true,"metadata":{"application":%q,"dubbo":"2.0.2","version":"1.0.0","revision":%q}}}`,
				a.namespace, a.group, service, action, a.ip, a.name, a.version))
		}
		if len(a.interfaces) > 0 {
			return
		}
		c.must(f.t, "InstanceRequest", fmt.Sprintf(`{"namespace":%q,"groupName":%q,"serviceName":%q,"type":%q,"instance":{"ip":%q,"port":8080,`+
			`"weight":1,"healthy":true,"enabled":true,"ephemeral":true,"metadata":{"version":%q,"zone":"hangzhou-%c"}}}`,
			a.namespace, a.group, a.name, action, a.ip, a.version, 'a'+f.clients%2))
	}
	instance("registerInstance")
	for _, service := range a.calls {
		c.must(f.t, "SubscribeServiceRequest", fmt.Sprintf(`{"namespace":%q,"groupName":"DEFAULT_GROUP","serviceName":%q,"subscribe":true}`, a.namespace, service))
	}
	c.fetchConfigs()
	return func() {
		instance("deregisterInstance")
		c.conn.Close()
	}
}

func (c *javaClient) message(kind, body string) grpctest.Message {
	return grpctest.Message{Head: grpcv2.Head{Type: kind, ClientIP: c.ip, Headers: map[string]string{"accessToken": c.token, "app": c.name, "notify": "true"}}, Body: body}
}

// must repeats a call until it succeeds, as SDKs do: the member may not know the user yet.
func (c *javaClient) must(t testing.TB, kind, body string) {
	t.Helper()
	retry := time.NewTicker(100 * time.Millisecond)
	defer retry.Stop()
	for deadline := time.Now().Add(patience); ; <-retry.C {
		answer, err := c.conn.Try(c.message(kind, body))
		if strings.Contains(string(answer.Body), `"resultCode":200`) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s %s: %s %v", kind, body, answer.Body, err)
		}
	}
}

// fetchConfigs reads the configurations and listens to them. Errors mean that the test ends.
func (c *javaClient) fetchConfigs() {
	for _, dataID := range c.configs {
		key := fmt.Sprintf(`"tenant":%q,"group":"DEFAULT_GROUP","dataId":%q`, c.namespace, dataID)
		answer, _ := c.conn.Try(c.message(grpcv2.ConfigQuery, "{"+key+"}"))
		var config struct{ MD5, Content string }
		_ = json.Unmarshal(answer.Body, &config)
		_, _ = c.conn.Try(c.message(grpcv2.ConfigListen, fmt.Sprintf(`{"listen":true,"configListenContexts":[{%s,"md5":%q}]}`, key, config.MD5)))
		if c.fragile && strings.Contains(config.Content, "broken") {
			c.conn.Close()
		}
	}
}

// answer acknowledges the requests of the server until the connection or the test ends.
func (c *javaClient) answer(t testing.TB) {
	for {
		select {
		case frame := <-c.stream.Frames():
			var request struct{ RequestID string }
			if frame.Err != nil || json.Unmarshal(frame.Body, &request) != nil {
				return
			}
			c.stream.Say(background{t}, strings.TrimSuffix(frame.Type, "Request")+"Response", fmt.Sprintf(`{"resultCode":200,"requestId":%q}`, request.RequestID))
			if strings.HasPrefix(frame.Type, "ConfigChange") && !c.stuck {
				c.fetchConfigs()
			}
		case <-t.Context().Done():
			return
		}
	}
}

// background ends a goroutine instead of the test if a connection is closed.
type background struct{ testing.TB }

func (background) Fatal(...any)          { runtime.Goexit() }
func (background) Fatalf(string, ...any) { runtime.Goexit() }
