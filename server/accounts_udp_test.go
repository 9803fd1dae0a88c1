package server_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/servertest"
)

// TestRevokedUDPSubscriberGetsNoPushes subscribes two users on one socket, each with a cluster
// list of its own, and deletes one of them.
func TestRevokedUDPSubscriberGetsNoPushes(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	visitors := newVisitors(t, s)
	reader := visitors[1].token
	writer := visitors[2].token
	admin := visitors[4].token
	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	if err := packets.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	subscribe := func(token, clusters string) {
		target := fmt.Sprintf("/nacos/v1/ns/instance/list?namespaceId=dev&serviceName=orders&clusters=%s&udpPort=%d", clusters, packets.LocalAddr().(*net.UDPAddr).Port)
		status, body := request(t, s, "GET", target, "User-Agent: Nacos-Java-Client:v1.4.8", "accessToken: "+token)
		want(t, "subscribe", status, body, 200)
	}
	subscribe(reader, "DEFAULT,revoked")
	status, body := as(t, s, admin, "DELETE", "/rollcall/v1/users/reader", nil)
	want(t, "delete the user", status, body, 200)

	// A packet for the deleted user would be sent with that of the other, before the next change.
	buf := make([]byte, 64<<10)
	for _, ip := range []string{"127.0.0.2", "127.0.0.3"} {
		subscribe(writer, "DEFAULT")
		status, body := as(t, s, writer, "POST", "/nacos/v1/ns/instance", url.Values{"namespaceId": {"dev"}, "serviceName": {"orders"}, "ip": {ip}, "port": {"80"}})
		want(t, "register", status, body, 200)
		for packet := ""; !strings.Contains(packet, ip); {
			n, _, err := packets.ReadFrom(buf)
			if err != nil {
				t.Fatal(err)
			}
			packet = unpack(t, buf[:n])
			if strings.Contains(packet, "revoked") && strings.Contains(packet, "127.0.0.2") {
				t.Fatalf("the deleted user got %s", packet)
			}
		}
	}
}

// unpack returns the text of a packet, which may be compressed.
func unpack(t *testing.T, packet []byte) string {
	t.Helper()
	if r, err := gzip.NewReader(bytes.NewReader(packet)); err == nil {
		if packet, err = io.ReadAll(r); err != nil {
			t.Fatal(err)
		}
	}
	return string(packet)
}
