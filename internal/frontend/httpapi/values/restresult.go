package values

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Answer answers with v as JSON. It is for rare calls; frequent ones append their JSON without
// reflection.
func Answer(x *httpd.Exchange, status int, v any) {
	body, err := javajson.Append(x.Scratch[:0], v)
	if err != nil {
		panic("values: cannot encode a response: " + err.Error())
	}
	x.Scratch = body
	x.JSON(status, body)
}

// RestResult is the envelope of 1.x for calls outside of /v1/ns, which 2.x has kept for some calls.
type RestResult struct {
	Code    int     `json:"code"`
	Message *string `json:"message"`
	Data    any     `json:"data"`
}

// AnswerRest answers with data in a successful [RestResult].
func AnswerRest(x *httpd.Exchange, data any) { Answer(x, 200, RestResult{Code: 200, Data: data}) }
