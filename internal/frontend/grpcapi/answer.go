package grpcapi

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// call is one unary call. Its memory is reused once it is answered.
type call struct {
	ctx    context.Context
	client *client
	who    *identity   // nil before the client is registered
	caller auth.Caller // zero if the route needs no credentials
	*grpcv2.Payload
	answer *grpcconn.Message
	route  *route
	code   int32 // error code of the answer, 0 for success
	// isLate is true if the client had given up the call before it began, and isDropped if it has had no effect for that reason.
	isLate, isDropped bool

	// Memory for a request about one instance, as decoded and as converted.
	decoded grpcv2.Instance
	slot    [1]registry.Instance
}

// Answer implements grpcconn.Session.
func (c *client) Answer(ctx context.Context, request *grpcv2.Payload, answer *grpcconn.Message) {
	started := time.Now()
	c = c.clientOf(request)
	x := c.api.calls.Get().(*call)
	*x = call{ctx: ctx, client: c, who: c.identity.Load(), Payload: request, answer: answer}
	kind := x.dispatch()
	if ctx.Err() != nil {
		c.noteGivenUp()
	}
	if !x.isDropped {
		c.api.observer.Answered(kind, int(x.code), time.Since(started))
	}
	*x = call{}
	c.api.calls.Put(x)
}

// dispatch answers the call and returns its type, or "other" if that is unknown. The type is not
// request memory. The checks come in the order of Nacos, because each has its own answer.
func (x *call) dispatch() (kind string) {
	const other = "other"
	defer x.recovered()
	a := x.client.api
	if forMembers(x.Type) {
		x.fail(grpcv2.ResultFailure, grpcv2.CodeBadRequest, " invoke "+x.Type+" from sdk is forbidden")
		return other
	}
	if err := a.ready(); err != nil && (x.who == nil || !errors.Is(err, ErrStopping)) {
		x.fail(grpcv2.ResultFailure, grpcv2.CodeStarting, "Server is starting,please try later.")
		return other
	}
	// An unregistered client can make no other request. A call that was given up is no sign of life.
	if (x.who != nil || x.Type == grpcv2.ServerCheck) && x.ctx.Err() == nil {
		x.client.touch(a.core.Now())
	}
	if x.Type == grpcv2.ServerCheck {
		x.client.touchOthers(x.Payload) // nacos_rust_client has no other health check
		x.answer.Type = grpcv2.ServerCheckResponse
		x.answer.Buf = grpcv2.AppendServerCheck(x.answer.Buf, string(x.client.id))
		return grpcv2.ServerCheck
	}
	x.route = routeOf(x.Type)
	if x.route == nil {
		x.refuseUnknown()
		return other
	}
	if x.who == nil {
		x.who = x.awaitSetup()
	}
	if x.who == nil {
		x.refuseUnregistered()
		return x.route.request
	}
	kind = x.route.request
	if x.ctx.Err() != nil && !x.runLate() {
		x.fault(errAbandoned)
		return kind
	}
	allowed, err := x.authorize()
	if allowed {
		err = x.route.serve(x)
	}
	if err != nil {
		x.fault(err)
	}
	if n, most := x.answer.Len(), x.who.sdk.MaxMessage; n > most && !x.route.anySize {
		x.fail(grpcv2.CodeServerError, grpcv2.CodeServerError,
			fmt.Sprintf("the answer has %d bytes, and this client accepts at most %d", n, most))
	}
	return kind
}

// refuseUnregistered answers a call of a client that is not registered. The Go and Python
// SDKs take CodeUnregistered in the answer to a health check for a starting server, and wait.
// The Python 2.0 SDK, whose channel reconnects without the SDK's knowledge, would never
// register again. So a client that repeats its health check gets a code that makes it
// reconnect.
func (x *call) refuseUnregistered() {
	code := int32(grpcv2.CodeUnregistered)
	if x.Type == grpcv2.HealthCheck && x.client.keepsChecking(x.client.api.core.Now()) {
		code = grpcv2.CodeDisconnected
	}
	x.fail(grpcv2.ResultFailure, code, "Connection is unregistered.")
}

// refuseUnknown answers a request whose type is not served.
func (x *call) refuseUnknown() {
	x.fail(grpcv2.ResultFailure, grpcv2.CodeNoHandler, noHandlerText(x.Type))
	// No ability keeps the Java SDK from asking for prompts. After an ErrorResponse it would reconnect,
	// and meanwhile report all AI calls as network faults.
	if x.Type == "QueryPromptRequest" {
		x.answer.Type = "QueryPromptResponse"
	}
}

// fail answers with an ErrorResponse and drops what was written before.
func (x *call) fail(result, code int32, message string) {
	x.code = code
	x.answer.Clear()
	x.answer.Type = grpcv2.ErrorResponse
	x.answer.Buf = grpcv2.AppendFailure(x.answer.Buf, &grpcv2.Failure{Result: result, Code: code, Message: message})
}

// refuse answers with a failure that has the response type of the request.
func (x *call) refuse(code int32, message string) {
	x.code = code
	x.answer.Clear()
	x.answer.Type = x.route.response
	f := grpcv2.Failure{Result: grpcv2.ResultFailure, Code: code, Message: message}
	x.answer.Buf = x.route.refuse(x.answer.Buf, &f)
}

// succeed answers with success and nothing else.
func (x *call) succeed() {
	x.answer.Type = x.route.response
	x.answer.Buf = grpcv2.AppendSuccess(x.answer.Buf)
}

// health answers a health check.
func (x *call) health() error {
	if err := grpcv2.DecodeEmpty(x.Body); err != nil {
		return decoded(err)
	}
	x.client.checkedAt.Store(int64(time.Since(x.client.openedAt)))
	x.client.touchOthers(x.Payload)
	x.succeed()
	return nil
}

// recovered turns a panic into an error answer. The answer and the log have the same ID.
func (x *call) recovered() {
	if p := recover(); p != nil {
		id := x.client.logPanic("a call", x.Payload, p)
		x.fail(grpcv2.CodeServerError, grpcv2.CodeServerError, "internal error; see the server's log for id "+id)
	}
}

// recovered logs a panic in the handling of one message. The connection stays open.
func (c *client) recovered(what string, p *grpcv2.Payload) {
	if r := recover(); r != nil {
		c.logPanic(what, p, r)
	}
}

func (c *client) logPanic(what string, p *grpcv2.Payload, r any) (id string) {
	id = fmt.Sprintf("%x-%d", c.api.requests.Add(1), c.api.core.Now().Wall)
	c.api.log.Error("panic recovered", "id", id, "where", what, "client_id", c.id, "type", shorten(p.Type), "panic", fmt.Sprint(r), "stack", string(debug.Stack()))
	return id
}
