// Package certs loads all certificates and authorities of a server, reloads them when their files change, and
// tells when they expire. If new files are not usable, the old content stays in use. A [Set] and its [Files] are
// safe for concurrent use.
package certs
