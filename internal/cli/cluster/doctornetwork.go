package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

func (d *doctor) checkCertificate(context.Context) finding {
	if d.resp.TLS == nil || len(d.resp.TLS.PeerCertificates) == 0 {
		if onLoopback(d.server.Hostname()) {
			return finding{}
		}
		return action("Set tls.cert and tls.key, or use a trusted private network.",
			"passwords and tokens go to %s in clear text", d.server.Host)
	}
	expiry := certs.FirstExpiry("tls.cert", d.resp.TLS.PeerCertificates)
	end := expiry.At.UTC().Format(time.RFC3339)
	if time.Now().After(expiry.Overdue) {
		return summary(action("Renew the certificate. If it is self-signed, its clients must trust the new one before you install it. "+
			"The server reloads the files automatically.",
			"the certificate expires on %s", end))
	}
	return fine("the certificate for clients is valid until %s", end)
}

// probeGRPC asks the port that SDKs of 2.x and 3.x compute. The address is empty if that port is off.
func (d *doctor) probeGRPC(ctx context.Context) (address string, answers bool) {
	if d.grpc == "off" {
		return "", false
	}
	address = d.grpc
	if address == "" {
		port, _ := strconv.Atoi(cmp.Or(d.server.Port(), map[string]string{"https": "443"}[d.server.Scheme], "80"))
		address = net.JoinHostPort(d.server.Hostname(), strconv.Itoa(port+grpcOffset))
	}
	return address, d.SpeaksHTTP2(ctx, &url.URL{Scheme: d.server.Scheme, Host: address})
}

func (d *doctor) checkGRPC(ctx context.Context) finding {
	address, answers := d.probeGRPC(ctx)
	if address == "" {
		return finding{}
	}
	if answers {
		return fine("%s answers", address)
	}
	return action("Open the port in firewalls and container settings. If clients use another port, specify it with --grpc.",
		"gRPC is not reachable at %s, where Nacos 2.x and 3.x SDKs connect", address)
}

// checkHTTP2 finds proxies that pass HTTP/1.1 only.
func (d *doctor) checkHTTP2(ctx context.Context) finding {
	if d.SpeaksHTTP2(ctx, d.server) {
		return fine("%s accepts HTTP/1.1 and HTTP/2", d.server.Host)
	}
	if address, answers := d.probeGRPC(ctx); answers {
		return finding{Result: "note", Text: fmt.Sprintf("%s accepts only HTTP/1.1, so gRPC clients must use %s. The Nacos SDKs already use that port", d.server.Host, address)}
	}
	return action("Configure the proxy or load balancer for TCP passthrough, on this port or on the gRPC port.",
		"%s accepts only HTTP/1.1, so gRPC clients cannot use this address", d.server.Host)
}
