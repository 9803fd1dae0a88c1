package httpd

// Resource names what a route touches. Resources other than Open and Naming are
// administrative, such as "naming/switches"; each API package declares its own.
type Resource string

const (
	// Open needs no permission.
	Open Resource = "open"
	// Naming is the part of the registry that Route.Target returns.
	Naming Resource = "naming"
)

// Action is how a route touches its resource.
type Action string

// The two actions, spelt as in the permissions that Nacos stores.
const (
	Read  Action = "r"
	Write Action = "w"
)

// Target is the part of the registry that a request touches. An empty field matches
// everything: a Target without a Service covers every service of the group, and the
// zero value covers the whole registry. The default namespace is "public".
type Target struct {
	Namespace, Group, Service string
	// Admin: the request also touches what only administrators may, such as the record
	// of refused logins.
	Admin bool
}

// TargetFunc returns the Target of a request. It must read the same parameters, by
// the same rules, as the handler: if the two disagree, a caller can name a permitted
// service to the check and another one to the handler. Parameters that the handler
// refuses may give any Target.
type TargetFunc func(x *Exchange) Target

// Access is what a request needs a permission for.
type Access struct {
	Resource Resource // never Open
	Action   Action
	Target   Target // set if Resource is Naming
}

// Authorizer decides whether the caller of x may do what a describes. It finds the
// caller's credentials in the headers and parameters of x. It returns the caller's
// user name, which the history shows as the origin of a change, or why the request
// is refused. It runs on the goroutine of the connection and may block until
// x.Context ends. The user name must not be memory of the request.
type Authorizer func(x *Exchange, a Access) (user string, denied *Denial)

// Denial refuses a request.
type Denial struct {
	// Status is 403, 429 if the caller has to wait, or 503 if the permissions cannot be
	// read now.
	Status int
	// Reason is a sentence for the caller. It tells nothing that an attacker
	// could use, such as whether a user exists.
	Reason string
}

// WithTarget sets target on each of the routes whose Resource is Naming and that have
// no Target yet, and returns them.
func WithTarget(target TargetFunc, routes ...Route) []Route {
	for i := range routes {
		if r := &routes[i]; r.Resource == Naming && r.Target == nil {
			r.Target = target
		}
	}
	return routes
}

// authorize asks the server's Authorizer about x and reports whether the handler
// may run. If it may not, authorize answers x with the JSON error page, which clients
// of every Nacos generation can read.
func (r *Router) authorize(x *Exchange) bool {
	if r.hooks.Authorize == nil || x.route.Resource == Open {
		return true
	}
	user, denied := r.hooks.Authorize(x, x.access())
	if denied != nil {
		x.ErrorPage(denied.Status, denied.Reason)
		return false
	}
	x.user = user
	return true
}

// access returns what the request needs a permission for.
func (x *Exchange) access() Access {
	a := Access{Resource: x.route.Resource, Action: x.route.Action}
	if x.route.Target != nil {
		a.Target = x.route.Target(x)
	}
	return a
}

// StillAllowed asks the Authorizer again. Handlers whose answers go on for long call it
// every few seconds, so that a revoked permission or session ends them. A request limit, or
// permissions that cannot be read now, do not end them.
func (x *Exchange) StillAllowed() bool {
	authorize := x.conn.server.router.hooks.Authorize
	if authorize == nil || x.route.Resource == Open {
		return true
	}
	_, denied := authorize(x, x.access())
	return denied == nil || denied.Status != 403
}

// User returns the name of the authenticated user, or "" if no Authorizer ran.
func (x *Exchange) User() string { return x.user }
