package ops

import (
	"cmp"

	"github.com/rollcall-registry/rollcall/internal/frontend/inspect"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// problems answers GET /rollcall/v1/problems. Parameters: namespace, kind (a list), limit.
func (a *API) problems(x *httpd.Exchange) {
	p := x.Params()
	q := inspect.ProblemQuery{Namespace: p.Optional("namespace", ""), Kinds: list(p, "kind")}
	if q.Namespace == "*" {
		q.Namespace = ""
	}
	var err error
	_, q.Limit, err = window(p)
	in, localErr := a.inspector(x)
	if err = cmp.Or(err, localErr); err != nil {
		refuse(x, 400, err.Error())
		return
	}
	a.answer(x, in.Problems(q))
}
