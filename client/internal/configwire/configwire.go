// Package configwire has the interface between the client for configurations and its transports.
package configwire

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"log/slog"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Key names a configuration as the protocols do. Tenant is empty for the namespace public, the
// only spelling that all versions of Nacos handle.
type Key struct {
	Tenant string `json:"tenant"`
	Group  string `json:"group"`
	DataID string `json:"dataId"`
}

// Resource returns the text that an access key signs in a request about k.
func (k Key) Resource() string {
	if k.Tenant == "" {
		return k.Group
	}
	return k.Tenant + "+" + k.Group
}

// Content is the state of a configuration. It is zero if the configuration does not exist.
type Content struct {
	Text    string `json:"content"`
	Type    string `json:"contentType"`
	MD5     string `json:"md5"`
	DataKey string `json:"encryptedDataKey,omitempty"`
	// Tag is the tag of a gray release. Other SDKs expect a boolean, so a server may send one.
	Tag any `json:"tag,omitempty"`
}

// MD5 returns the checksum by which the protocols identify a content.
func MD5(text string) string {
	sum := md5.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// Publication is a new content.
type Publication struct {
	Text, Type string
	// IfMD5, if not empty, is the checksum that an existing configuration must have.
	IfMD5 string
	// Doubt, if it is not nil, is told of each attempt that failed but may have been stored.
	Doubt func(error)
}

// Conflict returns the error for a publication whose IfMD5 does not match.
func Conflict(server string) error {
	return &wire.Error{Kind: wire.Conflict, Server: server, ErrorCode: 409, Message: "the current content of the configuration is not the expected content"}
}

// Transport sends requests to any of the servers. Its errors are of type [*wire.Error], or those of
// the context. It is safe for concurrent use, except that only one Listen may run at a time.
type Transport interface {
	// Get, Publish and Delete wait for the answer of a server, or until ctx ends.
	Get(ctx context.Context, key Key) (Content, error)
	Publish(ctx context.Context, key Key, p Publication) error
	Delete(ctx context.Context, key Key) error
	// Listen returns the keys whose checksums differ from those in known. If there are none, it
	// waits for a change. It may return no keys after some time.
	Listen(ctx context.Context, known map[Key]string) (changed []Key, err error)
	// Close closes the connections. No other call may run.
	Close()
}

// Setup is what the options of a client mean for configurations.
type Setup struct {
	// GRPC or HTTP is nil if the client must not use that protocol.
	GRPC, HTTP Transport
	// Refresh reads the list of servers. It is nil if there is none.
	Refresh          func(context.Context) error
	Namespace, Group string // for keys that name none
	Backoff          servers.Backoff
	Logger           *slog.Logger
	CacheDir         string // empty for no cache
	CacheMaxAge      time.Duration
	// PublicError converts an error of a transport to one of package rollcall.
	PublicError func(error) error
}
