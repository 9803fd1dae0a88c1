package portmux

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	// refusal is the answer to clear text on a port that accepts only TLS.
	refusal = "this port accepts only TLS: use https"
	// lingerTime is how long the client may take to read the refusal. Up to lingerBytes of
	// what it still sends are read meanwhile, because closing a connection with unread data
	// can lose the refusal.
	lingerTime  = time.Second
	lingerBytes = 64 << 10
	// unavailable is the gRPC status after which SDKs try another server.
	unavailable = 14
)

var errClearText = errors.New("clear text on a port that accepts only TLS")

// refuse answers in the client's protocol that the port accepts only TLS.
func refuse(nc net.Conn, protocol string, prefix []byte) {
	if nc.SetDeadline(time.Now().Add(lingerTime)) != nil {
		return
	}
	answer := refuseHTTP1
	if protocol == protocolHTTP2 {
		answer = refuseHTTP2
	}
	if answer(nc, prefix) != nil {
		return
	}
	if half, ok := nc.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_, _ = io.CopyN(io.Discard, nc, lingerBytes)
	}
}

func refuseHTTP1(nc net.Conn, _ []byte) error {
	_, err := fmt.Fprintf(nc, "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\n"+
		"Content-Length: %d\r\nConnection: close\r\n\r\n%s\n", len(refusal)+1, refusal)
	return err
}

// refuseHTTP2 ends the client's first request with a gRPC status, because clients show
// that as the error of the request. Some do not show the text of GOAWAY.
func refuseHTTP2(nc net.Conn, prefix []byte) error {
	in := io.MultiReader(bytes.NewReader(prefix), nc)
	if _, err := io.CopyN(io.Discard, in, int64(len(http2.ClientPreface))); err != nil {
		return err
	}
	fr := http2.NewFramer(nc, in)
	fr.SetMaxReadFrameSize(16 << 10) // the default, because no other size is set
	if err := fr.WriteSettings(); err != nil {
		return err
	}
	for {
		f, err := fr.ReadFrame()
		if err != nil {
			return err
		}
		if _, request := f.(*http2.HeadersFrame); !request {
			continue
		}
		err = fr.WriteHeaders(http2.HeadersFrameParam{
			StreamID: f.Header().StreamID, BlockFragment: refusalHeaders(), EndHeaders: true, EndStream: true,
		})
		if err != nil {
			return err
		}
		return fr.WriteGoAway(f.Header().StreamID, http2.ErrCodeInadequateSecurity, []byte(refusal))
	}
}

func refusalHeaders() []byte {
	var b bytes.Buffer
	enc := hpack.NewEncoder(&b)
	for _, f := range []hpack.HeaderField{
		{Name: ":status", Value: "200"},
		{Name: "content-type", Value: "application/grpc"},
		{Name: "grpc-status", Value: strconv.Itoa(unavailable)},
		{Name: "grpc-message", Value: refusal},
	} {
		_ = enc.WriteField(f) // into memory, which does not fail
	}
	return b.Bytes()
}
