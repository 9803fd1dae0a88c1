package httpd

import (
	"bytes"
	"net"
	"strconv"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/admission"
)

// Limit sets how many connections may be open from now on, in total and per client
// address; 0 is no limit. Open connections stay open.
func (s *Server) Limit(total, perAddress int) {
	s.admission.Limit(total, perAddress)
	s.pollers.Limit(pollersFactor*total, pollersFactor*perAddress)
}

// Connections returns how many connections are open.
func (s *Server) Connections() int { return s.admission.Connections() + s.pollers.Connections() }

// Refused returns how many connections were refused because of the total limit and
// because of the limit per address.
func (s *Server) Refused() (total, perAddress uint64) {
	total, perAddress = s.admission.Refused()
	polls, pollsPerAddress := s.pollers.Refused()
	return total + polls + s.noFiles.Load(), perAddress + pollsPerAddress
}

// refuse answers a client that exceeds a connection limit, and closes its connection.
// It waits for the request first, because clients treat an answer that arrives before
// their request as a broken connection.
func (s *Server) refuse(nc net.Conn, prefix []byte, r *admission.LimitError) {
	defer func() { _ = nc.Close() }()
	if !s.admission.StartRefusing() {
		return
	}
	defer s.admission.StopRefusing()

	status := "503 Service Unavailable"
	text := r.Error()
	if r.OfAddress {
		status = "429 Too Many Requests"
	}
	if nc.SetDeadline(time.Now().Add(lingerTime)) != nil || !awaitHead(nc, prefix) {
		return
	}
	if nc.SetDeadline(time.Now().Add(lingerTime)) != nil {
		return
	}
	_, err := nc.Write([]byte("HTTP/1.1 " + status + "\r\nContent-Type: " + typeText +
		"\r\nContent-Length: " + strconv.Itoa(len(text)) + "\r\nRetry-After: 1\r\nConnection: close\r\n\r\n" + text))
	if err == nil {
		linger(nc)
	}
}

// maxRefusedHead limits how much of a request is read before it is refused, in bytes.
const maxRefusedHead = 64 << 10

// awaitHead reads until the headers of a request are complete or the deadline of nc has
// passed. It reports whether the client has sent anything. head holds the bytes that
// were read before.
func awaitHead(nc net.Conn, head []byte) bool {
	end := []byte("\r\n\r\n")
	head = bytes.Clone(head)
	var room [1 << 10]byte
	for searched := 0; len(head) < maxRefusedHead && !bytes.Contains(head[searched:], end); {
		searched = max(len(head)-len(end), 0) // the empty line may arrive in pieces
		n, err := nc.Read(room[:])
		head = append(head, room[:n]...)
		if err != nil {
			break
		}
	}
	return len(head) > 0
}
