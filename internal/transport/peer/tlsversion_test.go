package peer

import (
	"crypto/rand"
	"crypto/tls"
	"net"
	"sync"
	"testing"
)

func TestMembersRefuseTLS12(t *testing.T) {
	g, err := newGuard(&Security{Secret: []byte(rand.Text() + rand.Text())})
	if err != nil {
		t.Fatal(err)
	}
	for version, accepted := range map[uint16]bool{tls.VersionTLS12: false, tls.VersionTLS13: true} {
		other := g.config.Clone()
		other.MinVersion, other.MaxVersion = version, version
		near, far := net.Pipe()
		var client sync.WaitGroup
		client.Go(func() { _ = tls.Client(far, other).Handshake() }) // the member's side has the result
		if err := tls.Server(near, g.config).Handshake(); (err == nil) != accepted {
			t.Errorf("%s: got %v, want accepted = %t", tls.VersionName(version), err, accepted)
		}
		_ = near.Close()
		client.Wait()
	}
}
