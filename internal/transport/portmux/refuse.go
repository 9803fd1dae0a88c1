package portmux

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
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
	// maxRequestLine is how much of a refused request is searched for its path.
	maxRequestLine = 512
	// unavailable is the gRPC status after which SDKs try another server.
	unavailable = 14
)

var errClearText = errors.New("clear text on a port that accepts only TLS")

// refuse answers in the client's protocol that the port accepts only TLS. It returns the path of an
// HTTP/1.1 request.
func refuse(nc net.Conn, protocol string, prefix []byte) (path string) {
	if nc.SetDeadline(time.Now().Add(lingerTime)) != nil {
		return ""
	}
	var err error
	if protocol == protocolHTTP2 {
		err = refuseHTTP2(nc, prefix)
	} else {
		err = refuseHTTP1(nc)
		path = requestPath(io.MultiReader(bytes.NewReader(prefix), nc))
	}
	if half, ok := nc.(interface{ CloseWrite() error }); err == nil && ok && half.CloseWrite() == nil {
		_, _ = io.CopyN(io.Discard, nc, lingerBytes)
	}
	return path
}

// requestPath returns the path in the first line of a request, without the query, which may have a password.
func requestPath(request io.Reader) string {
	line, _ := bufio.NewReaderSize(request, maxRequestLine).ReadSlice('\n') // the beginning of the line is enough
	_, target, _ := strings.Cut(string(line), " ")
	target, _, _ = strings.Cut(target, " ")
	path, _, _ := strings.Cut(target, "?")
	return path
}

// report passes a refused connection to [Config.ClearTextRefused].
func (m *Mux) report(client net.Addr, path string) {
	if tcp, ok := client.(*net.TCPAddr); ok && m.cfg.ClearTextRefused != nil {
		m.cfg.ClearTextRefused(tcp.AddrPort().Addr().Unmap(), path)
	}
}

func refuseHTTP1(nc net.Conn) error {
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
