// Package dnsapi answers DNS queries for services, for clients without an SDK. It serves A, AAAA
// and SRV records over UDP and TCP; docs/dns.md describes the names. Answers contain only
// healthy, enabled instances with a positive weight.
package dnsapi
