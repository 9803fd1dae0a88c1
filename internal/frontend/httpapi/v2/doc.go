// Package v2 serves the paths below /v2 like Nacos 2.5.1: instances, services, clients,
// namespaces, members and switches. Calls that 3.x has, too, are in package modern.
//
// An [API] is safe for concurrent use and starts no goroutine.
package v2
