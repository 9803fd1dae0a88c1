// Package console serves Rollcall's web console: one HTML page and its files, which are
// embedded in the binary. The page runs in the browser and gets its data from the operator
// API (/rollcall/v1). The package is safe for concurrent use.
//
// # Design
//
// The folder web has JavaScript modules without a build step. Pages rendered by the server would need a
// second API, and would lose selection, focus and scroll position when a long list changes. Views are URL
// fragments, so a proxy may add a prefix. The style sheet uses light-dark(), which needs a browser from 2024.
//
// After a change, a page reads its list again instead of applying the event. That one rule covers searches,
// sorting and lost connections. The editor checks syntax with a dry run on the server, so it always agrees
// with a publish.
//
// The session is in an HttpOnly, SameSite=Strict cookie, which an injected script cannot read and EventSource
// can send. The server refuses pages of other origins. The Nacos APIs ignore the cookie.
//
// The page moves itself to HTTPS. A redirect would go in a circle behind a proxy that ends TLS unnoticed.
//
// A dense map is a grid, because its arrows would merge. It marks only the direct callers of a failed
// application: with circular calls, every box is an indirect caller.
//
// # Libraries
//
// The page uses lit-html, uPlot, CodeMirror and dagre (50 kB; ELK routes lines better, but exceeds 1 MB). The
// manual uses Prism (28 kB; Chroma would embed 2 MB).
//
//	make console-libraries   updates them, with their checksums in libraries.txt
//	make console-check       runs ESLint and the type check
//	make console-demo        serves a sample cluster with the files on disk; ROLLCALL_INCIDENT=1 adds an incident
package console

import (
	"log/slog"
	"strings"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Console serves the web console. Create it with [New].
type Console struct {
	bundle    func() (*bundle, error)
	offersTLS bool
	log       *slog.Logger
}

// New returns a console. It reads the embedded files when a browser first asks for one.
// offersTLS says whether the server's ports accept TLS.
func New(offersTLS bool, logger *slog.Logger) *Console {
	return &Console{bundle: sync.OnceValues(readBundle), offersTLS: offersTLS, log: logger.With("component", "console")}
}

// Routes returns the routes of the page and of its files.
func (c *Console) Routes() []httpd.Route {
	routes := []httpd.Route{
		httpd.Linked(httpd.Get("/", httpd.Open, c.home)),
		httpd.Linked(httpd.Get("/index.html", httpd.Open, c.home)),
	}
	// A path variable matches one segment. Files are at most three segments below web.
	path := filesPath + "{version}"
	for _, segment := range []string{"/{a}", "/{b}", "/{c}"} {
		path += segment
		routes = append(routes, httpd.Linked(httpd.Get(path, httpd.Open, c.file)))
	}
	return routes
}

// filesPath is the prefix of the paths of files. The version follows it.
const filesPath = "/console/"

// policy is the Content-Security-Policy: the page can only load files from and send requests
// to its own server, and only the templates of lit-html, which escape all values, can create
// HTML.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types lit-html"

// home answers / and the context path, where Nacos has its console. Browsers get the console,
// other programs a short help page. /nacos redirects to /nacos/, so that relative links work.
func (c *Console) home(x *httpd.Exchange) {
	if path := x.Path(); !strings.HasSuffix(path, "/") && !strings.HasSuffix(path, ".html") {
		x.Redirect(path + "/")
		return
	}
	x.SetHeader("Vary", "Accept")
	x.SetHeader("Cache-Control", "no-cache")
	mayMove := c.offersTLS && x.IsDirectClearText()
	if mayMove {
		x.SetHeader("Connection", "rollcall-direct") // web/https.js looks whether it arrives
	}
	if !strings.Contains(x.Header("Accept"), "text/html") {
		x.Answer(200, typeHTML, helpPage)
		return
	}
	b, err := c.bundle()
	if err != nil {
		c.fail(x, err)
		return
	}
	x.SetHeader("Content-Security-Policy", policy)
	x.SetHeader("Referrer-Policy", "no-referrer")
	x.SetHeader("Cross-Origin-Opener-Policy", "same-origin")
	if mayMove {
		x.Answer(200, typeHTML, b.movingPage)
		return
	}
	x.Answer(200, typeHTML, b.page)
}

// file answers a file of the console. Its path contains the version, so browsers can cache it
// forever.
func (c *Console) file(x *httpd.Exchange) {
	name := x.PathValue("a")
	for _, segment := range []string{"b", "c"} {
		if value := x.PathValue(segment); value != "" {
			name += "/" + value
		}
	}
	b, err := c.bundle()
	if err != nil {
		c.fail(x, err)
		return
	}
	f, ok := b.files[name]
	if !ok || x.PathValue("version") != b.version {
		httpd.NotFound(x)
		return
	}
	x.SetHeader("Cache-Control", "public, max-age=31536000, immutable")
	x.Answer(200, f.contentType, f.body)
}

// fail logs an internal error, and answers without its text.
func (c *Console) fail(x *httpd.Exchange, err error) {
	x.LogInternalError(c.log, err)
	x.Page(500, "The console cannot be shown; the server's log says why.")
}
