package h2

import (
	"time"

	"golang.org/x/net/http2"
)

// guard limits frames that carry no message, to stop floods of PING, SETTINGS,
// RST_STREAM, WINDOW_UPDATE, PRIORITY, CONTINUATION or unknown frames, of empty or tiny
// DATA, and of streams that are opened and reset. Each such frame costs a part of an
// allowance, which messages in either direction and time restore. Only the goroutine
// that reads uses it.
type guard struct {
	allowance int
	refilled  time.Time // when the allowance was last restored by time
}

const (
	// allowanceMax is how many such frames a client may send at once. SDKs send one
	// ping a minute; their gRPC libraries send a ping and some window updates with each
	// message.
	allowanceMax = 2000
	// allowancePerSecond is restored by time.
	allowancePerSecond = 100
	// earnings are restored by each message, and by each frame of at least fullFrame
	// bytes of a larger message.
	earnings  = 8
	fullFrame = 1 << 10

	costOfFrame = 1
	costOfReset = 4 // the server may have begun to work on the stream
)

// charge subtracts the cost of a frame from the allowance. If it is used up, the error
// ends the connection.
func (c *conn) charge(cost int) error {
	g := &c.guard
	g.allowance -= cost
	if g.allowance >= 0 {
		return nil
	}
	c.mu.Lock()
	g.allowance += c.allowanceEarned
	c.allowanceEarned = 0
	c.mu.Unlock()
	if g.allowance < 0 {
		now := time.Now()
		g.allowance += int(min(now.Sub(g.refilled).Seconds(), allowanceMax) * allowancePerSecond)
		g.refilled = now
	}
	g.allowance = min(g.allowance, allowanceMax)
	if g.allowance < 0 {
		return &connError{http2.ErrCodeEnhanceYourCalm, "too many frames without a message"}
	}
	return nil
}

// restoreAllowance restores a part of the allowance because a message was received or
// sent. The caller holds c.mu.
func (c *conn) restoreAllowance() { c.allowanceEarned = min(c.allowanceEarned+earnings, allowanceMax) }
