// Package v3 serves the paths below /v3 like Nacos 3.0.3: the APIs for clients,
// administrators and the console, and the login, all on one port. Calls that 2.x has, too,
// are in package modern.
//
// An [API] is safe for concurrent use and starts no goroutine.
package v3
