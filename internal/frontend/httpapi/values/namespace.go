package values

import (
	"crypto/rand"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// NewNamespaceID returns an ID for a namespace whose creator chose none: a random UUID
// (RFC 9562, version 4).
func NewNamespaceID() string {
	var u [16]byte
	_, _ = rand.Read(u[:]) // never fails, see its documentation
	u[6] = u[6]&0x0f | 0x40
	u[8] = u[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// LabelError returns the error for a parameter with an invalid name or description of a namespace.
func LabelError(param string, fault *naming.LabelFault) *httpd.ParamError {
	err := &httpd.ParamError{Name: param, Reason: fault.Reason}
	if fault.Limit > 0 {
		err.Code = phrase.New("value-too-long", "%{field}s has %{n}d characters but the limit is %{limit}d",
			"{field}有 {n} 个字符，最多 {limit} 个。", param, fault.Length, fault.Limit).Code
	}
	return err
}
