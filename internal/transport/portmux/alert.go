package portmux

import (
	"crypto/tls"
	"errors"
	"net"
	"time"
)

// The alerts with which a client refuses a certificate (RFC 8446, 6.2).
const (
	badCertificate         tls.AlertError = 42
	unsupportedCertificate tls.AlertError = 43
	certificateRevoked     tls.AlertError = 44
	certificateExpired     tls.AlertError = 45
	certificateUnknown     tls.AlertError = 46
	unknownCA              tls.AlertError = 48
)

// clearAlert is an unencrypted record with a fatal alert, except for the last byte, which says which alert it is.
const clearAlert = "\x15\x03\x03\x00\x02\x02"

// tail holds the last bytes that a client has sent: enough for an unencrypted alert.
type tail [len(clearAlert) + 1]byte

func (t *tail) add(p []byte) {
	n := min(len(p), len(t))
	kept := copy(t[:], t[n:])
	copy(t[kept:], p[len(p)-n:])
}

// receivedAlert returns the alert with which a client has ended a handshake that failed with err, or nil.
func receivedAlert(err error, last tail) error {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return op.Err
	}
	// In TLS 1.3, OpenSSL sends its alert before it begins to encrypt. Package tls reports only a bad record.
	if string(last[:len(clearAlert)]) == clearAlert {
		return tls.AlertError(last[len(clearAlert)])
	}
	return nil
}

// isAboutCertificate reports whether an alert refuses a certificate.
func isAboutCertificate(alert error) bool {
	for _, a := range []tls.AlertError{badCertificate, unsupportedCertificate, certificateRevoked, certificateExpired, certificateUnknown, unknownCA} {
		if alert.Error() == a.Error() { // package tls does not export the type of the alerts that it receives
			return true
		}
	}
	return false
}

// reportAlert warns if a handshake has failed because the client refused the server's certificate.
// Other failures get no warning, because port scans and health checks cause them too.
func (m *Mux) reportAlert(c *replay, err error) {
	alert := receivedAlert(err, c.last)
	if alert != nil && isAboutCertificate(alert) && m.cfg.TLS.alertWarnings.Allow(time.Now(), time.Minute) {
		m.log.Warn("a client refused the server's certificate; make the client trust tls.cert, and check the certificate's names and dates",
			"client_id", c.RemoteAddr().String(), "err", alert)
	}
}
