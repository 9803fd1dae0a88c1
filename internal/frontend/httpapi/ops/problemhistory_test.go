package ops_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestEndedProblemKeepsAllServices(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	stock := startDubbo(r, "stock", "10.0.0.1")
	caller := startDubbo(r, "orders", "10.0.0.2")
	services := []string{"providers:stock.A::", "providers:stock.B::", "providers:stock.C::"}
	for _, service := range services {
		caller.Call(t, "SubscribeServiceRequest", `{"namespace":"public","serviceName":"`+service+`","groupName":"DEFAULT_GROUP","subscribe":true}`)
	}
	stock.Close()
	waittest.Until(t, "the problem is recorded", func() bool {
		got := ask[opsv1.ProblemHistory](r, "history/problems", "ip=10.0.0.1").Problems
		return len(got) == 1 && got[0].State == opsv1.RecordedOpen && len(got[0].Services) == len(services)
	})
	if got := ask[opsv1.Problems](r, "problems", "ended=true").Ended; len(got) != 0 {
		t.Errorf("got %+v as ended, want nothing yet", got)
	}
	r.must("POST", "/rollcall/v1/problems/resolve?problem=stock")
	for _, service := range services {
		ended := ask[opsv1.Problems](r, "problems", "ended=true", "service="+service).Ended
		if len(ended) != 1 || ended[0].Service.Service != service || ended[0].Ended < ended[0].Since {
			t.Errorf("%s: got %+v, want its problem with the end", service, ended)
		}
		got := ask[opsv1.ProblemHistory](r, "history/problems", "service="+service).Problems
		if len(got) != 1 || got[0].Reason != "resolved" || len(got[0].Services) != len(services) || got[0].Chinese.Summary == "" {
			t.Errorf("%s: got %+v, want one resolved problem with all services", service, got)
		}
	}
	if got := r.refusal("GET", "/rollcall/v1/history/problems?since=soon", http.NoBody); !strings.HasPrefix(got, "400 since") {
		t.Errorf("got %s, want a refusal of the time", got)
	}
}
