package problem

import (
	"strings"
	"testing"
	"time"
)

func TestOfRefusals(t *testing.T) {
	now := time.Unix(1000, 0)
	ofList := func(address, service string, age time.Duration) Rejection {
		return Rejection{App: "render:proxy.conf", Address: address, Since: now.Add(-age), Service: &Service{Namespace: "prod", Group: "G", Name: service}}
	}
	list := OfRefusals([]Rejection{
		ofList("10.0.0.1", "orders", RefusalPatience),
		ofList("10.0.0.1", "stock", time.Hour),
		ofList("10.0.0.2", "orders", RefusalPatience-1),
		{App: "shop", Address: "10.0.0.3", Since: now.Add(-time.Minute), Config: &Config{Namespace: "prod", Group: "DEFAULT_GROUP", DataID: "o.yaml", Version: 2}},
	}, now)
	var got []string
	for _, p := range list {
		got = append(got, p.Summary.EN, p.Summary.ZH, p.Command)
		if p.IsOfService() {
			t.Errorf("%s marks its service as failing", p.ID())
		}
	}
	const want = `The file proxy.conf at 10.0.0.1 is out of date.
10.0.0.1 上的文件 proxy.conf 未能更新。
rollcall why --namespace prod --group G stock
The client shop at 10.0.0.3 cannot apply an update.
10.0.0.3 上的客户端 shop 无法应用更新。
rollcall config status --namespace prod o.yaml`
	if text := strings.Join(got, "\n"); text != want {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
}
