package rollcall

import (
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Protocol is how a client talks to servers.
type Protocol uint8

// The protocols.
const (
	// Auto uses gRPC if a server can be reached that way, and HTTP otherwise.
	Auto Protocol = iota
	// GRPC is the protocol of Rollcall and of Nacos 2.x and 3.x.
	GRPC
	// HTTP is the protocol of Nacos 0.9 and 1.x. Rollcall and most later Nacos servers
	// support it, too.
	HTTP
)

// String returns auto, grpc or http.
func (p Protocol) String() string { return [...]string{"auto", "grpc", "http"}[min(p, HTTP)] }

// Option configures a [Client]. If an option is given twice, the last one counts unless its
// documentation says otherwise. [New] reports invalid options.
type Option func(*config)

// WithServers sets the addresses of the servers: host, host:port, [v6]:port or
// http(s)://host:port. A URL may end in the path of [WithContextPath], as in
// http://host:8848/nacos. The port is the HTTP port, by default 8848; for the gRPC port see
// [WithGRPCPort]. Host names are resolved at each connection attempt.
//
// A client needs exactly one of WithServers, [WithEndpoint] and [WithServerSource].
func WithServers(entries ...string) Option {
	entries = slices.Clone(entries)
	return func(c *config) {
		c.sources = append(c.sources, "WithServers")
		c.source = servers.Static(entries)
		c.entries = entries
		c.static = true
		if len(entries) == 0 {
			c.fault("WithServers(): name at least one server")
		}
	}
}

// WithEndpoint sets the URL of an address server, which returns one server per line in the form
// of [WithServers]. Without a path, /nacos/serverlist is used, which Nacos and Rollcall serve.
// The list is read at the start and every 30 s; see [WithServerSource].
func WithEndpoint(url string) Option {
	return func(c *config) {
		c.sources = append(c.sources, "WithEndpoint")
		c.endpoint = url
		if url == "" {
			c.fault(`WithEndpoint(""): give a URL such as http://registry.example.com:8848`)
		}
	}
}

// WithServerSource sets a function that returns the current list of servers, in the form of
// [WithServers]. It is called at the start and every 30 s. While it fails or returns an empty
// list, the previous list stays in use.
func WithServerSource(source func(ctx context.Context) ([]string, error)) Option {
	return func(c *config) {
		c.sources = append(c.sources, "WithServerSource")
		c.source = servers.Source(source)
		if source == nil {
			c.fault("WithServerSource(nil): give a function")
		}
	}
}

// WithNamespace sets the ID of the namespace for services that do not name one. The default is
// public.
func WithNamespace(id string) Option {
	return func(c *config) {
		if id == "" {
			id = DefaultNamespace
		}
		c.namespace = id
		c.name("WithNamespace", id)
	}
}

// WithGroup sets the group for services that do not name one. The default is DEFAULT_GROUP.
func WithGroup(name string) Option {
	return func(c *config) {
		if name == "" {
			name = DefaultGroup
		}
		c.group = name
		c.name("WithGroup", name)
	}
}

// name checks a namespace or a group.
func (c *config) name(option, name string) {
	if err := checkName(name); err != nil {
		c.fault("%s(%s): %v", option, shortened(name), err)
	}
}

// WithContextPath sets the prefix of the paths of HTTP requests. The default is /nacos; an
// empty text or / means none.
func WithContextPath(path string) Option {
	return func(c *config) {
		c.contextPath = path
		c.path("WithContextPath", path)
	}
}

// WithGRPCPort sets the gRPC port of all servers, if it is not the HTTP port plus 1000. Use
// either this or [WithGRPCPortOffset].
func WithGRPCPort(port uint16) Option {
	return func(c *config) {
		c.grpcPort("WithGRPCPort")
		c.ports.GRPC = port
		if port == 0 {
			c.fault("WithGRPCPort(0): give 1 to 65535, or leave it out for the HTTP port plus 1000")
		}
	}
}

// WithGRPCPortOffset sets the difference between the gRPC port and the HTTP port, by default
// 1000. Use 0 for servers that serve both on one port.
func WithGRPCPortOffset(offset int) Option {
	return func(c *config) {
		c.grpcPort("WithGRPCPortOffset")
		c.ports.Offset = offset
		if offset <= -1<<16 || offset >= 1<<16 {
			c.fault("WithGRPCPortOffset(%d): give -65535 to 65535", offset)
			c.ports.Offset = 0 // avoids an error for each server
		}
	}
}

// grpcPort records which option sets the gRPC port.
func (c *config) grpcPort(option string) {
	if c.portOption != "" && c.portOption != option {
		c.fault("%s and %s: each gives the gRPC port; keep one", c.portOption, option)
	}
	c.portOption = option
}

// WithProtocol sets the protocol. The default is [Auto]; with GRPC or HTTP the client never
// uses the other one.
func WithProtocol(p Protocol) Option {
	return func(c *config) {
		if p > HTTP {
			c.fault("WithProtocol(%d): give Auto, GRPC or HTTP", p)
		}
		c.protocol = p
	}
}

// WithTLS uses TLS for all connections, over gRPC and HTTP. Without it, only servers given as
// https:// are contacted over TLS, with the root certificates of the system. An empty
// tls.Config uses these, too.
func WithTLS(t *tls.Config) Option {
	return func(c *config) {
		if t == nil {
			c.fault("WithTLS(nil): give a *tls.Config, which may be empty, or leave it out")
		}
		c.tls = t.Clone()
	}
}

// WithDialer sets the function that opens TCP connections. The default is a [net.Dialer].
func WithDialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) Option {
	return func(c *config) {
		if dial == nil {
			c.fault("WithDialer(nil): give a function")
		}
		c.dial = dial
	}
}

// Credentials identify the client. If several are set, the access key comes first, then the
// token, then the user name. With the zero value, requests are sent without credentials.
type Credentials struct {
	Username, Password   string
	AccessKey, SecretKey string
	Token                string
}

// WithCredentials sets a function that returns the current credentials. It is called before
// each login and after a server has refused the credentials, so that new credentials take
// effect without a restart. It may read a file.
//
// A client takes at most one of WithCredentials, [WithUserPassword] and [WithAccessKey].
func WithCredentials(source func(ctx context.Context) (Credentials, error)) Option {
	return func(c *config) {
		if source == nil {
			c.fault("WithCredentials(nil): give a function")
		}
		c.identity("WithCredentials", source)
	}
}

// WithUserPassword sets a fixed user name and password. The client logs in with them and renews
// its token in time.
func WithUserPassword(username, password string) Option {
	return fixed("WithUserPassword", "user name or password", Credentials{Username: username, Password: password}, username, password)
}

// WithAccessKey sets a fixed access key and secret key. The client signs its requests with
// them, as the official Nacos clients do.
func WithAccessKey(access, secret string) Option {
	return fixed("WithAccessKey", "access or secret key", Credentials{AccessKey: access, SecretKey: secret}, access, secret)
}

// fixed returns an option for credentials that do not change. Its errors do not contain them.
func fixed(option, what string, credentials Credentials, parts ...string) Option {
	return func(c *config) {
		if slices.Contains(parts, "") {
			c.fault("%s: %s is empty; leave it out if the server wants no credentials", option, what)
		}
		c.identity(option, func(context.Context) (Credentials, error) { return credentials, nil })
	}
}

// WithTimeout limits each request to a server, by default to 3 s. The allowed range is 1 ms to
// 24 h. The duration of a whole operation is limited by its context.
func WithTimeout(d time.Duration) Option {
	return func(c *config) {
		c.duration("WithTimeout", d, "")
		c.timeout = d
	}
}

// WithBackoff sets the pause between retries. After the first failure it is a random time
// of up to least; the limit doubles with each further failure, up to most. The defaults are
// 100 ms and 5 s.
func WithBackoff(least, most time.Duration) Option {
	return func(c *config) {
		if least < minDuration || most < least || most > maxDuration {
			c.fault("WithBackoff(%v, %v): give %v ≤ least ≤ most ≤ %v", least, most, minDuration, maxDuration)
		}
		c.backoff = servers.Backoff{Min: least, Max: most}
	}
}

// WithLogger sets the logger. By default the client does not log. Repeated messages are
// merged, and credentials and metadata are never logged.
func WithLogger(l *slog.Logger) Option {
	return func(c *config) {
		if l == nil {
			c.fault("WithLogger(nil): leave it out for a client that does not log")
			return
		}
		c.logger = l
	}
}

// WithMetrics sets the receiver of metrics. Packages rollcallprom and rollcallotel provide
// receivers for Prometheus and OpenTelemetry.
func WithMetrics(m Metrics) Option {
	return func(c *config) {
		if m == nil {
			c.fault("WithMetrics(nil): leave it out for a client without metrics")
			return
		}
		c.metrics = m
	}
}

// WithDiskCache stores the last known state of each watched service in dir, in the file layout
// of Nacos clients. While no server can be reached, the client serves this state, marked as
// [FromDisk], unless it is older than maxAge; 0 means any age. Changes are written after a
// second and when the client is closed. If the disk fails, the client logs a warning and goes
// on. By default nothing is stored.
//
// The watches of a new client use the stored state once its first connection has failed or has
// taken half a second.
func WithDiskCache(dir string, maxAge time.Duration) Option {
	return func(c *config) {
		if dir == "" {
			c.fault(`WithDiskCache(""): give a directory, or leave it out for none`)
		}
		if maxAge < 0 {
			c.fault("WithDiskCache(%q, %v): give an age above 0, or 0 for any", dir, maxAge)
		}
		c.diskDir = dir
		c.diskMaxAge = maxAge
	}
}

// WithFailoverDir sets a cache directory with the failover switch of Nacos clients. While the
// switch is on, the client serves the services from the files in that directory. It checks the
// switch every 5 s.
func WithFailoverDir(dir string) Option {
	return func(c *config) {
		if dir == "" {
			c.fault(`WithFailoverDir(""): give a directory, or leave it out for none`)
		}
		c.failoverDir = dir
	}
}

// WithEmptyProtection keeps the last known instances of a service for d when a server reports
// that there are none; see [SnapshotInfo]. With 0, an empty list is always applied at once.
// By default, only the first list after a lost connection is held back, for 15 s, because a server
// that has restarted may not know the providers yet.
func WithEmptyProtection(d time.Duration) Option {
	return func(c *config) {
		c.duration("WithEmptyProtection", d, "no protection")
		c.emptyProtection = d
		c.restartProtection = d
	}
}

// WithResync sets how often the client asks for each watched service again, in case a push was
// lost. The default is 60 s, varied by up to a fifth; 0 turns it off. Over HTTP, the client
// polls as often as the server says.
func WithResync(d time.Duration) Option {
	return func(c *config) {
		c.duration("WithResync", d, "never")
		c.resync = d
	}
}

// WithLocalIP sets the address that the client reports as its own. By default it is the local
// address of the route to the server.
func WithLocalIP(ip string) Option {
	return func(c *config) {
		if a, err := netip.ParseAddr(ip); err != nil || a.IsUnspecified() || a.IsMulticast() {
			c.fault("WithLocalIP(%q): give one address of this host, such as 10.0.0.7", ip)
		}
		c.localIP = ip
	}
}

// WithAppName sets the application name that servers can show. By default there is none.
func WithAppName(name string) Option {
	return func(c *config) {
		c.text("WithAppName", name)
		c.appName = name
	}
}

// WithLabels adds labels to gRPC connections, which servers can show. Several calls add up.
func WithLabels(labels map[string]string) Option {
	labels = maps.Clone(labels)
	return func(c *config) {
		if c.labels == nil {
			c.labels = make(map[string]string)
		}
		for key, value := range labels {
			if key == "" || hasControl(key) || hasControl(value) {
				c.fault("WithLabels: %q=%q: give a key that is not empty, and no control characters", key, value)
			}
			c.labels[key] = value
		}
	}
}

// noUDP turns off UDP pushes.
const noUDP = "off"

// WithUDP sets the address on which UDP pushes are received while the client uses HTTP. The
// default ":0" is any free port on all addresses; "off" means polling only.
func WithUDP(address string) Option {
	return func(c *config) {
		c.udpAddress("WithUDP", address)
		c.udp = address
	}
}

// WithTransport replaces the protocols.
//
// Deprecated: Programs cannot create a transport, because its type is internal. Use package
// clienttest instead.
func WithTransport(build func() wire.Transport) Option {
	return func(c *config) {
		if build == nil {
			c.fault("WithTransport(nil): it is for package clienttest")
			return
		}
		c.transport = build()
	}
}
