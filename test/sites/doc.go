// Package sites measures sites that run as processes, with a round trip of 100 ms between them. It has
// only a test, which `make bench-sites` runs. The simulation in package server checks their behaviour.
package sites
