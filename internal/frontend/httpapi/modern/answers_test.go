package modern

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// ask sends a request with the given query to a handler.
func ask(t *testing.T, h httpd.Handler, method, params string, headers ...string) httpapitest.WireAnswer {
	t.Helper()
	server := httpapitest.Server(t, httpd.DefaultConfig(), httpd.Hooks{}, httpd.Route{
		Methods: []string{method}, Path: "/call", Resource: httpd.Open, Action: httpd.Read, Handler: h,
	})
	r := httpapitest.WireRequest{Method: method, Target: "/call?" + httpapitest.EscapeTarget(params), Headers: headers}
	return httpapitest.Ask(t, server, r)
}

func TestCodes(t *testing.T) {
	seen := map[string]Code{}
	for _, c := range []Code{
		Success, ParameterMissing, AccessDenied, ParameterInvalid, MediaType, ResourceNotFound, WeightError,
		InstanceNotFound, InstanceError, SelectorError, ServiceExists, ServiceNotExist, ServiceDelete,
		IllegalNamespace, NamespaceNotExist, NamespaceExists, IllegalState, ServerError,
	} {
		message := c.Message()
		if other, twice := seen[message]; message == "" || twice {
			t.Errorf("%d: message %q, which %d has too", c, message, other)
		}
		seen[message] = c
	}
	if got := Code(1).Message(); got != "" {
		t.Errorf("got %q", got)
	}
}

// TestFail checks the answer to each kind of error.
func TestFail(t *testing.T) {
	const jsonType, most = "application/json", 2 << 10
	long := strings.Repeat("ü", most)
	var log bytes.Buffer
	answers := NewAnswers(slog.New(slog.NewTextHandler(&log, nil)))
	for _, tt := range []struct {
		name   string
		err    error
		accept string
		status int
		kind   string
		want   string // a part of the body
	}{
		{"a fault", MissingParameter("a"), "", 400, jsonType, `{"code":10000,"message":"parameter missing","data":"Param 'a' is required."}`},
		{"wrapped", errors.Join(InvalidParameter(`"<b>"`)), "*/*", 400, jsonType, `{"code":20002,"message":"parameter validate error","data":"\"<b>\""}`},
		{"for a browser", InvalidParameter("<b>"), "text/html", 500, "text/html", "&lt;b&gt;"},
		{"for any JSON", InvalidParameter("x"), "application/vnd.x+json", 400, jsonType, `"data":"x"`},
		{"for any application", InvalidParameter("x"), "application/*;q=0.1", 400, jsonType, `"data":"x"`},
		{
			"a value of the wrong type", httpd.WrongType("a", "x", httpd.TypeInt), "", 500, jsonType,
			`{"code":30000,"message":"Param 'a' is illegal, \"x\" is not a 32-bit integer.","data":null}`,
		},
		{"a value of the wrong type, for a browser", httpd.WrongType("a", "x", httpd.TypeInt), "text/html", 500, "text/html", "Param &#39;a&#39; is illegal"},
		{"JSON", &DecodeError{errors.New("not JSON")}, "", 500, jsonType, `"message":"not JSON"`},
		{"a name", command.Refuse(command.RefusedName, "ip", "", "Param 'ip' is illegal."), "text/html", 400, "", "Param 'ip' is illegal.\r\n"},
		{"much metadata", command.Refuse(command.MetadataTooLarge, "metadata", "7", "too large"), "", 400, "", "Param 'Metadata' is illegal, the param length should not exceed 7.\r\n"},
		{"no metadata", command.Refuse(command.InvalidMetadata, "metadata", "", "no metadata"), "", 500, jsonType, "ErrCode:400, ErrMsg:no metadata"},
		{"a service", command.Refuse(command.ServiceNotFound, "serviceName", "g@@s", "x"), "", 400, jsonType, `{"code":21008,"message":"service not exist","data":"service g@@s not found!"}`},
		{"an instance", command.Refuse(command.InstanceNotFound, "ip", "", "no instance"), "", 404, jsonType, `{"code":20004,`},
		{"a limit", command.Refuse(command.LimitExceeded, "", "", "too many"), "", 400, jsonType, `"data":"too many"}`},
		{"a long text", InvalidParameter(long), "", 400, jsonType, "ü…\"}"},
		{"anything else", errors.New("disk /var/x is full"), "", 500, jsonType, `{"code":30000,"message":"server error","data":"internal error, see the server's log"}`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := ask(t, func(x *httpd.Exchange) { answers.Fail(x, tt.err) }, http.MethodGet, "", "Accept", tt.accept)
			if got.Status != tt.status || !strings.HasPrefix(got.ContentType, tt.kind) || tt.kind == "" && got.ContentType != "" ||
				!strings.Contains(got.Body, tt.want) || len(got.Body) > most+1000 {
				t.Errorf("got %d %q\n%s\nwant %d %q\n%s", got.Status, got.ContentType, got.Body, tt.status, tt.kind, tt.want)
			}
		})
	}
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "disk /var/x is full") {
		t.Errorf("logged %q", text)
	}
}

// TestAnswersToRefusals checks the status and the code for each error code of the core.
func TestAnswersToRefusals(t *testing.T) {
	const unknown = command.Code(99)
	for _, tt := range []struct {
		status   int
		code     Code
		refusals []command.Code
	}{
		{400, WeightError, []command.Code{command.InvalidWeight}},
		{400, InstanceError, []command.Code{command.InvalidClusterName, command.InvalidBeatTimes}},
		{400, ServiceExists, []command.Code{command.ServiceExists}},
		{400, ServiceNotExist, []command.Code{command.ServiceNotFound}},
		{400, ServiceDelete, []command.Code{command.ServiceNotEmpty}},
		{400, NamespaceExists, []command.Code{command.NamespaceExists}},
		{400, ParameterMissing, []command.Code{command.ValueMissing}},
		{400, ParameterInvalid, []command.Code{
			command.InvalidArgument, command.InvalidServiceName, command.ValueTooLong, command.InvalidConfigName, command.ContentTooLarge,
			command.InvalidSyntax,
		}},
		{400, ServerError, []command.Code{
			command.KindMismatch, command.HealthChecked, command.NamespaceNotEmpty, command.RegistrationDisabled, command.ClientClosed,
			command.LimitExceeded,
		}},
		{404, ResourceNotFound, []command.Code{command.InstanceNotFound, command.ConfigNotFound}},
		{404, NamespaceNotExist, []command.Code{command.NamespaceNotFound}},
		{404, ServerError, []command.Code{command.ClusterNotFound}},
		{500, ServerError, []command.Code{
			command.InvalidSelector, command.ConfigConflict, command.ServiceDisabled, command.InvalidSwitch, command.UnknownSwitch,
			command.MalformedSwitch, command.Unavailable, unknown,
		}},
	} {
		for _, refusal := range tt.refusals {
			got := FaultOf(&command.Error{Code: refusal, Msg: "the cause", Value: "the cause"})
			if got.Status != tt.status || got.Code != tt.code || !strings.Contains(got.Data, "the cause") {
				t.Errorf("code %d: got %+v, want %d, %d and the cause", refusal, got, tt.status, tt.code)
			}
		}
	}
}

// TestForm reads the same parameters with NewForm and with NewParams.
func TestForm(t *testing.T) {
	for _, tt := range []struct{ name, query, form, alone string }{
		{"complete", "t=a&i=1&f=0.5&b=yes&p=7", "", ""},
		{"blanks are trimmed", "t=+a+&i=+1&f=1e2+&b=TRUE&p=+0+", "", ""},
		{"Java's doubles", "t=a&i=1&f=0x1p3&b=on&p=1", "", ""},
		{"nothing", "", "Param 't' is required.", "Param 't' is required."},
		{"empty", "t=&i=1&f=1&b=1&p=1", "Param 't' is required.", ""},
		{"the first missing", "t=a", "Param 'i' is required.", "Param 'i' is required."},
		{"an empty number", "t=a&i=1&f=+&b=1&p=1", "Param 'f' is required.", "Param 'f' is required."},
		{"a flag", "t=a&i=1&f=1&p=1", "Param 'b' is required.", "Param 'b' is required."},
		{"a plain number", "t=a&i=1&f=1&b=0", "Param 'p' is required.", "Param 'p' is required."},
		{"wrong before missing", "i=x", `Param 'i' is illegal, "x" is not a 32-bit integer.`, "Param 't' is required."},
		{"above 32 bits", "t=a&i=2147483648&f=1&b=1&p=1", `Param 'i' is illegal, "2147483648" is not a 32-bit integer.`, `Param 'i' is illegal, "2147483648" is not a 32-bit integer.`},
		{"not a flag", "t=a&i=1&f=1&b=ja&p=1", `Param 'b' is illegal, "ja" is not a boolean.`, `Param 'b' is illegal, "ja" is not a boolean.`},
		{"not a double", "t=a&i=1&f=1,5&b=1&p=1", `Param 'f' is illegal, "1,5" is not a number.`, `Param 'f' is illegal, "1,5" is not a number.`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var form, alone error
			ask(t, func(x *httpd.Exchange) {
				for f, err := range map[*Form]*error{NewForm(x): &form, NewParams(x): &alone} {
					f.Need("t")
					f.NeedInt("i")
					f.NeedFloat("f")
					f.NeedBool("b")
					f.NeedInt("p")
					*err = copied(f.Err())
				}
			}, http.MethodGet, tt.query)
			if got := text(form); got != tt.form {
				t.Errorf("form: got %q, want %q", got, tt.form)
			}
			if got := text(alone); got != tt.alone {
				t.Errorf("alone: got %q, want %q", got, tt.alone)
			}
		})
	}
}

// copied returns an error with the text of err, in memory that outlives the request.
func copied(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(strings.Clone(err.Error()))
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func TestFormDefaults(t *testing.T) {
	ask(t, func(x *httpd.Exchange) {
		f := NewForm(x)
		if f.Text("t", "d") != "d" || f.Int("i", 3) != 3 || f.Float("f", 0.5) != 0.5 || !f.Bool("b", true) {
			t.Error("missing parameters do not have their defaults")
		}
		f.Refuse(InvalidParameter("one"))
		f.Refuse(InvalidParameter("two"))
		if err := f.Err(); err == nil || err.Error() != "one" {
			t.Errorf("got %v", err)
		}
	}, http.MethodGet, "i=&b=+")
}

func TestChecks(t *testing.T) {
	for _, tt := range []struct {
		name, query string
		check       Check
		want        string // a part of the refusal; empty: none
	}{
		{"plain", "serviceName=svc&groupName=g&ip=1.1.1.1&port=1&clusterName=c&namespaceId=ns", CheckNaming, ""},
		{"nothing", "", CheckNaming, ""},
		{"metadata first", "metadata=x&serviceName=a b", CheckNaming, "metadata"},
		{"a group in front", "serviceName=a:b@@c d", CheckNaming, "Param 'serviceName' is illegal"},
		{"its group", "serviceName=a@@b&groupName=c", CheckNaming, ""},
		{"a bad group in front", "serviceName=a b@@c", CheckNaming, "Param 'group' is illegal"},
		{"another name of the service", "serviceNameParam=a%00b", CheckNaming, "Param 'serviceName' is illegal"},
		{"another name of the group", "groupNameParam=a/b", CheckNaming, "Param 'group' is illegal"},
		{"another name of the cluster", "cluster=a/b", CheckNaming, "Param 'cluster' is illegal"},
		{"another name of the port", "checkPort=65536", CheckNaming, "Param 'port' is illegal"},
		{"a namespace", "namespaceId=a/b", CheckNaming, "Param 'namespaceId/tenant' is illegal"},
		{"an address", "ip=a b", CheckNaming, "Param 'ip' is illegal"},
		{"clusters", "clusters=a,b/c", CheckList, "Param 'cluster' is illegal"},
		{"clusters with blanks", "clusters=a,+b,,", CheckList, ""},
		{"metadata is not checked in look-ups", "metadata=x", CheckList, ""},
		{"a beat's port", "port=x", CheckBeat, "Param 'port' is illegal"},
		{"a beat's cluster is not checked", "clusterName=a/b", CheckBeat, ""},
		{"a batch's metadata", "metadata=x", CheckBatch, "metadata"},
		{"a name of a namespace", "namespaceName=a^b", CheckNamespace, "Param 'namespaceShowName' is illegal"},
		{"a custom ID", "customNamespaceId=a/b", CheckNamespace, "Param 'namespaceId/tenant' is illegal"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var err error
			ask(t, func(x *httpd.Exchange) { err = copied(tt.check(x.Params())) }, http.MethodGet, tt.query)
			if got := text(err); tt.want == "" && got != "" || !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
