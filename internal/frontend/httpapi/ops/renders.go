package ops

import (
	"encoding/json"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/problem/renders"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// maxRenderReport limits a report of `rollcall render`, in bytes. It has about 100 for each service.
const maxRenderReport = 8 << 20

// renderRoute returns the route for the reports of `rollcall render`, which is a client like an application. Package renders checks the rights.
func (a *API) renderRoute() httpd.Route {
	route := httpd.SDK(httpd.Change("POST", base+"/renders", httpd.LoggedIn, a.serve(a.reportRender)))
	route.MaxBodyBytes = maxRenderReport
	return route
}

// reportRender answers POST /rollcall/v1/renders. It ignores unknown fields, which a later release of the command may send.
func (a *API) reportRender(x *httpd.Exchange) (any, error) {
	body, err := x.ReadBody(maxRenderReport)
	if err != nil {
		return nil, err
	}
	var report opsv1.RenderReport
	cost := budget.Cost{Memory: int64(len(body)) * budget.DecodeFactor, Input: int64(len(body))}
	err = budget.Compute(x.Context(), cost, func() error {
		if err := json.Unmarshal([]byte(body), &report); err != nil {
			return invalid("the body is not a report in JSON: %v", err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return opsv1.Done{}, a.cfg.Renders.Report(x.Context(), renders.Sender{User: x.Caller().Name(), Rights: x.Caller().Rights(), From: x.Client()}, &report)
}
