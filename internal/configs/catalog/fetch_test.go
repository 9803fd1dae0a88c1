package catalog

import "testing"

func TestIsFetchOfChange(t *testing.T) {
	orders := Key{Group: "DEFAULT_GROUP", DataID: "orders.yaml"}
	for name, tt := range map[string]struct {
		key   Key
		after int64
		want  bool
	}{
		"a listener fetches at once":     {orders, 200, true},
		"a process starts minutes later": {orders, 450_000, false},
		"Dubbo has written the key":      {Key{Group: "mapping", DataID: "shop.Prices"}, 200, false},
	} {
		if got := tt.key.IsFetchOfChange(1000, 1000+tt.after); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
