// Package state connects the domains of a server to its one log. A domain is a part of the data with its own
// state machine: services, configurations or accounts.
//
// A table of [Domain] values says which commands and which section of a snapshot belong to
// which state machine. [Log] is the only way for a domain to propose a command, and makes and
// restores backups of all of them. The package does not know what commands mean.
//
// # Snapshots
//
// A snapshot has one JSON object on each line. The sections follow in the order of the table.
// Each line of a named domain is wrapped as {"NAME":LINE}. The lines of the last domain, which
// has no name, are stored as they are. An empty domain writes nothing, so a server that does
// not use it writes snapshots that versions without this domain can read.
package state
