package httpd

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// A web page can make the browser of its visitor send requests to every server that this browser reaches. This file has
// the rule that keeps such pages out. It applies to all routes, before any credentials are read.
//
// Over HTTPS, and to localhost or a loopback address, a browser names the sender in Sec-Fetch-Site. Otherwise it sends
// only Origin, and omits even that from the GET of a link, frame, image or script. Such a GET looks like an address that
// the user has typed, so it may read but not write, and browserHeaders hide its answer from the page.
//
// A page may also come from a host name that its owner then points to this server (DNS rebinding). Its requests have
// the server's own origin, and differ only in Host. That works only without TLS, because the certificate would not match.
// With logins, such a page can do no more than any stranger: the session's cookie belongs to another host, and a browser is never anonymous.

// browserHeaders keep pages of other origins from embedding an answer. No answer has CORS headers, so they cannot fetch it either.
const browserHeaders = "Cross-Origin-Resource-Policy: same-origin\r\nX-Frame-Options: DENY\r\n"

// sender is what the headers of a request say about a browser. It is zero for other programs.
type sender struct {
	isBrowser bool
	// isDirect is false if an HTTP proxy has forwarded the request.
	isDirect                        bool
	host, origin, site, destination string
}

// isBrowserHeader reports whether a header is one of those without which [senderOf] finds no browser.
func isBrowserHeader(name, value []byte) bool {
	return isName(name, "Origin") || isName(name, "Sec-Fetch-Site") || isName(name, "Priority") || isName(name, "Accept-Language") ||
		isName(name, "User-Agent") && strings.HasPrefix(alias(value), browserAgent)
}

// browserAgent begins the User-Agent of every browser.
const browserAgent = "Mozilla/5.0 ("

// senderOf reads the headers of a request. It relies on what a page cannot remove. User-Agent proves little: a page
// in Firefox can replace it, and PowerShell and Hutool send that of a browser. isAt reports whether a header has a position.
func senderOf(isGet bool, header func(name string) (value string, isSent bool), isAt func(position int, name string) bool) sender {
	get := func(name string) string {
		value, _ := header(name)
		return value
	}
	has := func(name string) bool {
		_, isSent := header(name)
		return isSent
	}
	s := sender{host: get("Host"), origin: get("Origin"), site: get("Sec-Fetch-Site"), destination: get("Sec-Fetch-Dest")}
	// Browsers begin with Host, unlike Java. Proxies drop Connection or replace it, Apache with "Keep-Alive".
	// X-Forwarded-For proves no proxy, because a page can set it. It cannot set Via.
	s.isDirect = isAt(0, "Host") && get("Connection") == "keep-alive" && !has("Via")
	agent := get("User-Agent")
	hasAgent := strings.HasPrefix(agent, browserAgent) && !IsImitator(agent)
	switch {
	case s.origin != "", s.site != "", has("Priority"): // Firefox always sends Priority
		s.isBrowser = true
	case has("Sec-Fetch-Mode"): // Node's fetch; browsers send it only with Sec-Fetch-Site
	case !isGet && s.isDirect: // browsers send Origin with such a request, and only a proxy can remove it
	case has("Accept-Language"):
		s.isBrowser = s.isDirect || hasAgent
	default: // Chromium without a language. Programs that borrow its User-Agent order their headers differently.
		s.isBrowser = hasAgent && (s.isDirect && isAt(1, "Connection") || strings.Contains(agent, "HeadlessChrome/"))
	}
	if !s.isBrowser {
		return sender{}
	}
	return s
}

// IsImitator reports whether a User-Agent names a program that begins it like a browser.
func IsImitator(agent string) bool {
	return strings.HasSuffix(agent, "Hutool") || strings.Contains(agent, "PowerShell/")
}

// checkOrigin returns an error if a page of another origin has, or may have, sent a request for a route.
func (s sender) checkOrigin(route *Route, isGet bool) error {
	const refused = "cross-site requests are not allowed"
	switch {
	case !s.isBrowser, s.site == "same-origin", s.site == "none": // none: the user has typed the address
		return nil
	case route.Linked && isGet && (s.destination == "document" || s.site == ""):
		return nil
	case s.site != "":
		return fmt.Errorf("%s (Sec-Fetch-Site is %.40q). If you have followed a link, enter its address yourself", refused, s.site)
	case s.origin == "" && route.Action == Write:
		return errors.New(refused + ", and this change comes from a browser that does not name its page. Send it with a program such as curl")
	case s.origin == "":
		return nil
	}
	if page, err := url.Parse(s.origin); err == nil && s.host != "" && strings.EqualFold(page.Host, s.host) { // "null" has no host
		return nil
	}
	return fmt.Errorf("%s: the page is from %.300q, but the request is for the host %.300q. "+
		"A proxy must forward the Host header with its port (nginx: proxy_set_header Host $http_host)", refused, s.origin, s.host)
}

// checkName returns an error if a browser reaches loopback under a host name that anybody may have pointed there.
// isProxyAllowed accepts the names that an HTTP proxy forwards.
func (s sender) checkName(isProxyAllowed bool) error {
	name := s.hostName()
	_, notAddress := netip.ParseAddr(name)
	isSecure := s.site != "" && !strings.HasPrefix(s.origin, "http://")
	if !s.isBrowser || isSecure || notAddress == nil || isLocalhost(name) {
		return nil
	}
	if isProxyAllowed && !s.isDirect {
		return nil
	}
	return fmt.Errorf("this port needs no login and listens only on loopback, so browsers cannot use the name %.300q: "+
		"any web site can point its name there. Use an IP address, localhost or HTTPS", name)
}

// hostName returns the Host header in lower case, without its port.
func (s sender) hostName() string { return strings.ToLower((&url.URL{Host: s.host}).Hostname()) }

func isLocalhost(name string) bool {
	return name == "localhost" || strings.HasSuffix(name, ".localhost")
}

// ListensOn tells the server its addresses, before it serves a connection. If all are on loopback and there are no logins,
// browsers can use host names only through an HTTP proxy. It must be in [Config.TrustedProxies], because a page
// could do everything through one that forwards any name.
func (s *Server) ListensOn(addresses []net.Addr, hasLogins bool) {
	s.checksNames = !hasLogins && areLoopback(addresses...)
}

func areLoopback(addresses ...net.Addr) bool {
	for _, address := range addresses {
		if tcp, ok := address.(*net.TCPAddr); !ok || !tcp.IP.IsLoopback() {
			return false
		}
	}
	return true
}

func (x *Exchange) isGet() bool { return x.method == methodGet || x.method == methodHead }

func (x *Exchange) sender() sender {
	if !x.head.mayBeBrowser {
		return sender{}
	}
	header := func(name string) (string, bool) {
		value := x.head.get(name)
		return alias(value), value != nil
	}
	return senderOf(x.isGet(), header, func(position int, name string) bool {
		return position < len(x.head.fields) && isName(x.head.part(x.head.fields[position].name), name)
	})
}

// IsBrowser reports whether a browser has sent the request. A page of another origin may be behind a GET, so a
// route that only needs the permission to read must change nothing for a browser.
func (x *Exchange) IsBrowser() bool { return x.sender().isBrowser }

// refusePage answers x with status 403 if a web page must not send it, and reports whether it did.
func (x *Exchange) refusePage() bool {
	if !x.head.mayBeBrowser {
		return false
	}
	from, server, peer := x.sender(), x.conn.server, x.conn.peer.Addr()
	err := from.checkOrigin(x.route, x.isGet())
	if err == nil && server.checksNames && peer.IsLoopback() { // a PROXY header may name another peer
		if err = from.checkName(server.trusted(peer)); err != nil {
			err = fmt.Errorf("%w, or turn on logins. An HTTP proxy must be listed in http.trusted-proxies, and send a Via header "+
				"if it forwards Connection (nginx: proxy_set_header Via nginx)", err)
		}
	}
	if err == nil {
		return false
	}
	if server.pageWarnings.Allow(time.Now(), time.Minute) {
		server.log.Warn("request of a web page refused", "client", x.Client().String(), "route", x.route.Path, "err", err)
	}
	x.isPageRefused = true
	x.ErrorPage(403, err.Error())
	return true
}

// RefusePages applies the rule for web pages to a handler of package http that only reads, and listens on an address.
func RefusePages(address net.Addr, next http.Handler) http.Handler {
	isLocal := areLoopback(address)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isGet := r.Method == http.MethodGet || r.Method == http.MethodHead
		from := senderOf(isGet, func(name string) (string, bool) {
			if name == "Host" {
				return r.Host, true
			}
			return r.Header.Get(name), r.Header.Values(name) != nil
		}, func(int, string) bool { return true }) // package http does not keep the order
		err := from.checkOrigin(&Route{Action: Read}, isGet)
		if err == nil && isLocal {
			err = from.checkName(false)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
