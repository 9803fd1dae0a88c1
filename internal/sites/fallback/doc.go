// Package fallback serves the instances of other sites while a service has none here.
//
// A [Copier] notices the services that the clients of its server ask for in vain, watches them at
// the other sites, and registers what it gets as copies. A [Source] is the other end: it streams the
// local instances of the requested services, and never passes on copies. Both are safe for
// concurrent use.
package fallback
