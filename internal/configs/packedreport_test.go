package configs

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestPackedReport(t *testing.T) {
	want := Report{Count: Count{Total: 100, Current: 50}, Apps: map[string]Count{"shop": {Total: 100}}, CanProbe: true}
	for n := range want.Total {
		h := ListenStatus{
			Key: catalog.Key{Namespace: "prod", Group: "SHOP", DataID: "orders.yaml"}, Listener: uint64(n), ClientID: fmt.Sprint("client-", n),
			Address: fmt.Sprint("10.0.0.", n), App: "shop", Program: "Nacos-Java-Client:v2.5.1", GRPC: true, Since: int64(n), Current: n%2 == 0,
		}
		if n%3 > 0 {
			h.Answered = new(n%3 == 1)
		}
		want.ListenStatuses = append(want.ListenStatuses, h)
	}
	sizes := map[string]int{}
	for form, sent := range map[string]any{"packed": packReport(want), "of v1.4": want} {
		answer, err := json.Marshal(sent)
		if err != nil {
			t.Fatal(err)
		}
		sizes[form] = len(answer)
		if got, err := unpackReport(answer); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("the report %s has become %+v, %v; want %+v", form, got, err, want)
		}
	}
	if 3*sizes["packed"] > sizes["of v1.4"] {
		t.Errorf("the sizes are %v, want a third for the packed report", sizes)
	}
	for _, answer := range []string{`{"listens":[{}]}`, `{"kinds":[{}],"listens":[{"k":-1}]}`} {
		if _, err := unpackReport([]byte(answer)); err == nil {
			t.Errorf("%s is accepted", answer)
		}
	}
}
