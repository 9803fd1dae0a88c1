// Package certs loads a server's certificate and reloads it when its files change. If the new
// files are not usable, the old certificate stays in use. A [Files] is safe for concurrent
// use.
package certs
