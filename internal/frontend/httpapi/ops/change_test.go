package ops_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// send sends a form. It returns the body, or status and error text if the status is not 200.
func (r *rig) send(method, path string, form ...string) string {
	r.t.Helper()
	var pairs []string
	for _, pair := range form {
		pairs = append(pairs, query(pair))
	}
	status, body := r.do(method, "/rollcall/v1/"+path, strings.NewReader(strings.Join(pairs, "&")), "Content-Type", "application/x-www-form-urlencoded")
	if status != http.StatusOK {
		var e opsv1.Error
		if err := json.Unmarshal([]byte(body), &e); err != nil {
			r.t.Fatalf("%s %s: %d %q is not an error of the API", method, path, status, body)
		}
		return fmt.Sprint(status, " ", e.Error)
	}
	return body
}

// states returns address, weight, enabled and metadata of each instance of a service.
func (r *rig) states(service string) string {
	r.t.Helper()
	var list []string
	for _, i := range ask[opsv1.Instances](r, "instances", "service="+service).Instances {
		list = append(list, fmt.Sprintf("%s:%d %g %v %v", i.IP, i.Port, i.Weight, i.Enabled, i.Metadata))
	}
	return strings.Join(list, ", ")
}

func TestChangeInstances(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "metadata=zone=a,old=1")
	r.register("serviceName=orders", "ip=10.0.0.2", "port=80", "ephemeral=false")
	r.register("serviceName=orders", "ip=::1", "port=80", "clusterName=b")
	for _, tt := range []struct {
		form []string
		want string // the instances afterwards, or the error
	}{
		{
			[]string{"instance=10.0.0.1:80", "instance=10.0.0.2:80", "weight=0"},
			"10.0.0.1:80 0 true map[old:1 zone:a], 10.0.0.2:80 0 true map[], ::1:80 1 true map[]",
		},
		{
			[]string{"instance=[::1]:80/b", "enabled=false", `metadata={"x":"<b>"}`},
			"10.0.0.1:80 0 true map[old:1 zone:a], 10.0.0.2:80 0 true map[], ::1:80 1 false map[x:<b>]",
		},
		{
			[]string{"instance=10.0.0.1:80", "weight=1", `metadata={"old":null,"new":"2"}`},
			"10.0.0.1:80 1 true map[new:2 zone:a], 10.0.0.2:80 0 true map[], ::1:80 1 false map[x:<b>]",
		},
		{[]string{"instance=10.0.0.1:80", "instance=10.0.0.9:80", "weight=5"}, "404 there is no instance 10.0.0.9, port 80, in cluster DEFAULT of DEFAULT_GROUP@@orders, namespace public"},
		{[]string{"instance=10.0.0.1:80", "weight=-1"}, "400 instance format invalid: The weights range from 0.0 to 10000.0"},
		{[]string{"instance=10.0.0.1:80", "weight=much"}, `400 weight: "much" is not a number`},
		{[]string{"instance=10.0.0.1:80", "enabled=perhaps"}, `400 enabled: "perhaps" is neither true nor false`},
		{[]string{"instance=10.0.0.1:80", "metadata=[1]"}, `400 metadata: write a JSON object with strings as values, such as {"zone":"a","old":null}`},
		{[]string{"instance=10.0.0.1:80"}, "400 weight, enabled, metadata: specify at least one of these parameters"},
		{[]string{"instance=10.0.0.1", "weight=1"}, `400 instance: "10.0.0.1" is not an instance; write 10.0.0.7:8080, or 10.0.0.7:8080/CLUSTER`},
		{[]string{"weight=1"}, "400 instance: the instance is missing, such as 10.0.0.7:8080"},
	} {
		got := r.send("PATCH", "instances?service=orders", tt.form...)
		if strings.HasPrefix(got, "{") {
			got = r.states("orders")
		}
		if got != tt.want {
			t.Errorf("%v:\n got %s\nwant %s", tt.form, got, tt.want)
		}
	}
	if got := r.states("orders"); !strings.HasPrefix(got, "10.0.0.1:80 1 true") {
		t.Errorf("a refused change changed something: %s", got)
	}
	changes := ask[opsv1.History](r, "history", "service=orders", "kind=override-set")
	if len(changes.Events) == 0 || !strings.Contains(changes.Events[0].Cause.Text, "change instances") {
		t.Errorf("the history does not say who changed the instances: %+v", changes.Events)
	}
}

func TestDeregisterInstances(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80")
	r.register("serviceName=orders", "ip=10.0.0.2", "port=80", "ephemeral=false")
	r.register("serviceName=orders", "ip=10.0.0.3", "port=80")
	var got opsv1.Deregistered
	if err := json.Unmarshal([]byte(r.send("DELETE", "instances?service=orders", "instance=10.0.0.1:80", "instance=10.0.0.2:80")), &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Deregistered) != 2 || len(got.Kept) != 0 {
		t.Errorf("got %+v", got)
	}
	if left := r.states("orders"); left != "10.0.0.3:80 1 true map[]" {
		t.Errorf("left: %s", left)
	}
	if got, want := r.send("DELETE", "instances?service=orders", "instance=10.0.0.1:80"), "404 there is no instance 10.0.0.1, port 80"; !strings.HasPrefix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFindInstances(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "metadata=zone=a")
	r.register("serviceName=orders", "ip=10.0.0.2", "port=81", "clusterName=West", "enabled=false")
	for query, want := range map[string]string{
		"": "10.0.0.1 10.0.0.2 of 2", "search=0.2:81": "10.0.0.2 of 1", "search=west": "10.0.0.2 of 1", "search=ZONE=A": "10.0.0.1 of 1",
		"search=nothing": "of 0", "problems=true": "10.0.0.2 of 1",
	} {
		got := ask[opsv1.Instances](r, "instances", append(strings.Fields(query), "service=orders")...)
		var words []string
		for _, i := range got.Instances {
			words = append(words, i.IP)
		}
		if text := strings.Join(append(words, fmt.Sprintf("of %d", got.Total)), " "); text != want {
			t.Errorf("%q: got %s, want %s", query, text, want)
		}
		if s := got.Summary; s.Instances != 2 || s.Disabled != 1 || s.Problems != 1 || strings.Join(got.Clusters, " ") != "DEFAULT West" {
			t.Errorf("%q: summary %+v, clusters %v", query, s, got.Clusters)
		}
	}
}

func TestServiceSettings(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, tt := range []struct {
		method, path string
		form         []string
		want         string
	}{
		{"GET", "service?service=s", nil, "404 there is no service DEFAULT_GROUP@@s in namespace public"},
		{"PATCH", "service?service=s", []string{"protectThreshold=1"}, "404 there is no service DEFAULT_GROUP@@s in namespace public"},
		{
			"POST", "service",
			[]string{"service=支付 服务"},
			`400 the service name "支付 服务" must not have blanks, invisible characters or @@, begin with @, or exceed 512 characters`,
		},
		{"POST", "service", []string{"service=支付", "group=a/b"}, `400 the group "a/b" may have up to 128 letters of any script, digits and -_:.`},
		{
			"POST", "service?service=s",
			[]string{"protectThreshold=0.5", `metadata={"a":"1"}`},
			`{"namespace":"public","group":"DEFAULT_GROUP","service":"s","protectThreshold":0.5,"metadata":{"a":"1"},"selector":"","disabled":false,"clusters":[]}`,
		},
		{"POST", "service?service=s", nil, "409 "},
		{
			"PATCH", "service?service=s",
			[]string{`metadata={"a":null,"b":"2"}`, "disabled=true"},
			`{"namespace":"public","group":"DEFAULT_GROUP","service":"s","protectThreshold":0.5,"metadata":{"b":"2"},"selector":"","disabled":true,"clusters":[]}`,
		},
		{"PATCH", "service?service=s", []string{"protectThreshold=2"}, `400 protectThreshold: "2" is not a number from 0 to 1`},
		{
			"PATCH", "cluster?service=s&cluster=c",
			[]string{"probe=http", "path=/up", "status=204", "port=8081"},
			`{"namespace":"public","group":"DEFAULT_GROUP","service":"s","protectThreshold":0.5,"metadata":{"b":"2"},"selector":"","disabled":true,` +
				`"clusters":[{"name":"c","probe":"http","port":8081,"path":"/up","status":204,"metadata":{}}]}`,
		},
		{"PATCH", "cluster?service=s&cluster=c", []string{"probe=ping"}, `400 probe: "ping" must be tcp, http or none`},
		{"PATCH", "cluster?service=s", []string{"probe=tcp"}, "400 cluster: the name of the cluster is missing"},
		{"DELETE", "service?service=s", nil, `{"namespace":"public","group":"DEFAULT_GROUP","service":"s"}`},
		{"DELETE", "service?service=s", nil, "404 "},
		{"DELETE", "service", nil, "400 service: the name of the service is missing"},
	} {
		if got := r.send(tt.method, tt.path, tt.form...); got != tt.want && !(strings.HasSuffix(tt.want, " ") && strings.HasPrefix(got, tt.want)) {
			t.Errorf("%s %s %v:\n got %s\nwant %s", tt.method, tt.path, tt.form, got, tt.want)
		}
	}
}

func TestNamespacesAndSwitches(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=s", "ip=10.0.0.1", "port=80", "namespaceId=unlisted")
	const public, unlisted = `{"id":"public","name":"public","services":0,"listed":true}`, `{"id":"unlisted","name":"unlisted","services":1,"listed":false}`
	for _, tt := range []struct {
		method, path string
		form         []string
		want         string
	}{
		{"POST", "namespaces", []string{"id=dev", "name=Development"}, `{"namespaces":[` + public + `,{"id":"dev","name":"Development","services":0,"listed":true},` + unlisted + `]}`},
		{"POST", "namespaces", []string{"id=dev"}, "409 namespace dev exists"},
		{"POST", "namespaces", []string{"id=a/b"}, "400 "},
		{"PUT", "namespaces/dev", []string{"name=Dev", "description=for us"}, `{"namespaces":[` + public + `,{"id":"dev","name":"Dev","description":"for us","services":0,"listed":true},` + unlisted + `]}`},
		{"DELETE", "namespaces/dev", nil, `{"namespaces":[` + public + `,` + unlisted + `]}`},
		{"DELETE", "namespaces/dev", nil, "404 namespace dev does not exist"},
		{"DELETE", "namespaces/unlisted", nil, "409 "},
		{"PUT", "switches/pushEnabled", []string{"value=false"}, `"pushEnabled":false`},
		{"PUT", "switches/pushEnabled", []string{"value=on"}, `"pushEnabled":true`},
		{"PUT", "switches/pushEnabled", []string{"value=maybe"}, `400 value: "maybe" is neither on nor off`},
		{"PUT", "switches/pushEnabled", nil, `400 value: "" is neither on nor off`},
		{"PUT", "switches/healthCheckEnabled", []string{"value=1"}, `"healthCheckEnabled":true`},
		{"PUT", "switches/lightBeatEnabled", []string{"value=1"}, `"lightBeatEnabled":true`},
		{"PUT", "switches/checkTimes", []string{"value=5"}, `"checkTimes":5`},
		{"PUT", "switches/pushGoVersion", []string{"value=1.2.3"}, `"pushGoVersion":"1.2.3"`},
		{"PUT", "switches/nothing", []string{"value=5"}, `404 "nothing" is not a switch`},
		{"PUT", "switches/checkTimes", []string{"value=many"}, "400 "},
	} {
		if got := r.send(tt.method, tt.path, tt.form...); !strings.Contains(got, tt.want) {
			t.Errorf("%s %s %v:\n got %s\nwant %s", tt.method, tt.path, tt.form, got, tt.want)
		}
	}
}
