package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"time"
)

func (d *doctor) checkCertificate(context.Context) finding {
	if d.resp.TLS == nil || len(d.resp.TLS.PeerCertificates) == 0 {
		if onLoopback(d.server.Hostname()) {
			return finding{}
		}
		return action("Set tls.cert and tls.key, or use a network that nobody else can listen to.",
			"passwords and tokens go to %s in clear text", d.server.Host)
	}
	end := d.resp.TLS.PeerCertificates[0].NotAfter
	if time.Until(end) < expiresSoon {
		return summary(action("Renew the certificate. The server reads the new files by itself.", "it expires on %s", end.Format(time.DateOnly)))
	}
	return fine("the certificate is valid until %s", end.Format(time.DateOnly))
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
	return action("Open the port in firewalls and container settings, or name another with --grpc.",
		"SDKs of 2.x and 3.x connect to %s, where nothing speaks gRPC", address)
}

// checkHTTP2 finds proxies that pass HTTP/1.1 only.
func (d *doctor) checkHTTP2(ctx context.Context) finding {
	if d.SpeaksHTTP2(ctx, d.server) {
		return fine("%s accepts HTTP/1.1 and HTTP/2", d.server.Host)
	}
	if address, answers := d.probeGRPC(ctx); answers {
		return finding{Result: "note", Text: fmt.Sprintf("%s accepts only HTTP/1.1, so gRPC clients must use %s, as the Nacos SDKs do", d.server.Host, address)}
	}
	return action("Have the proxy or load balancer pass TCP connections, on this port or on the gRPC port.",
		"%s answers HTTP/1.1 and no HTTP/2: gRPC clients cannot use this address", d.server.Host)
}
