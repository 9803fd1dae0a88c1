package remote

import "testing"

func TestLocalServer(t *testing.T) {
	for listen, want := range map[string]string{
		"": DefaultServer, ":0": DefaultServer, "tcp://10.0.0.1:8848": DefaultServer,
		":8858": "http://127.0.0.1:8858", "[::]:8858": "http://127.0.0.1:8858", "[::1]:8858, :1": "http://[::1]:8858", ":1, :8848": DefaultServer,
	} {
		if got := localServer(func(string) string { return listen }); got != want {
			t.Errorf("%q: got %s, want %s", listen, got, want)
		}
	}
}
