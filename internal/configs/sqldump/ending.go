package sqldump

import (
	"fmt"
	"strings"
)

// IncompleteError is returned for a dump that is valid SQL, but shows that it has broken off. A dump
// tool that loses its connection still closes its last INSERT.
type IncompleteError struct{ Sign string }

func (e *IncompleteError) Error() string { return "the dump is incomplete: " + e.Sign }

// bracket is something that a dump begins and must end.
type bracket uint8

const (
	toolOutput    bracket = iota // the heading of mysqldump, and its last line
	tableLock                    // LOCK TABLES and UNLOCK TABLES
	transaction                  // BEGIN and COMMIT
	savedTimeZone                // mysqldump restores it after the last table, even with --skip-comments
	lastStatement                // a statement and its delimiter
	bracketCount
)

// signOf describes a bracket that begins in a line and does not end.
func signOf(b bracket, line int) string {
	return fmt.Sprintf([bracketCount]string{
		toolOutput:    `line %d is a mysqldump header, but the closing line "-- Dump completed" is missing`,
		tableLock:     "line %d locks a table, and no UNLOCK TABLES follows",
		transaction:   "line %d begins a transaction, and no COMMIT follows",
		savedTimeZone: "line %d saves the time zone as mysqldump does, but the closing statement that restores it is missing",
		lastStatement: "the file ends within the statement that begins in line %d, before its semicolon",
	}[b], line)
}

// brackets has the line in which each open bracket begins, or 0.
type brackets struct {
	open [bracketCount]int
	// interrupted is the line of a heading that another heading follows before its closing line, as in
	// files that were joined.
	interrupted int
}

// noteComment follows the heading and the closing line of mysqldump and mariadb-dump.
func (b *brackets) noteComment(text string, line int) {
	switch {
	case strings.HasPrefix(text, "-- MySQL dump "), strings.HasPrefix(text, "-- MariaDB dump "):
		if b.interrupted == 0 {
			b.interrupted = b.open[toolOutput]
		}
		b.open[toolOutput] = line
	case strings.HasPrefix(text, "-- Dump completed"):
		b.open[toolOutput] = 0
	}
}

// incomplete returns the first sign that the dump has broken off, or nil.
func (b *brackets) incomplete() *IncompleteError {
	if b.interrupted != 0 {
		return &IncompleteError{signOf(toolOutput, b.interrupted)}
	}
	for kind, line := range b.open {
		if line != 0 {
			return &IncompleteError{signOf(bracket(kind), line)}
		}
	}
	return nil
}

// noteBracket follows the statements that begin or end a lock or a transaction.
func (p *parser) noteBracket() {
	switch p.start.text {
	case "lock":
		p.open[tableLock] = p.start.line
	case "unlock":
		p.open[tableLock] = 0
	case "begin", "start":
		p.advance()
		if p.atEnd() || p.at("transaction", "work") {
			p.open[transaction] = p.start.line
		}
	case "commit":
		p.open[transaction] = 0
	}
}

// noteMissingDelimiter records that the file ends within a statement. The statements with which
// scripts end have no data, so they need no delimiter.
func (p *parser) noteMissingDelimiter() {
	switch p.start.text {
	case "commit", "unlock", "set":
	default:
		p.open[lastStatement] = p.start.line
	}
}
