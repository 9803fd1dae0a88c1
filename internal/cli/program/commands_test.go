package program

import "testing"

func TestCommandLine(t *testing.T) {
	for _, tt := range []struct {
		flags, operands []string
		want            string
	}{
		{nil, []string{"g@@providers:a.B:1.0:", "10.0.0.7:80"}, "rollcall why g@@providers:a.B:1.0: 10.0.0.7:80"},
		{[]string{"--cluster", "a b"}, []string{"-x", "[::1]:80"}, "rollcall why --cluster 'a b' -- -x '[::1]:80'"},
		{nil, []string{"it's", "$HOME", "", "订单"}, `rollcall why 'it'\''s' '$HOME' '' 订单`},
	} {
		if got := CommandLine("why", tt.flags, tt.operands...); got != tt.want {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}
