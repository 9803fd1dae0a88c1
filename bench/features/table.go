package main

import (
	_ "embed"
	"encoding/csv"
	"net/http"
	"slices"
	"strings"
)

//go:embed features.txt
var features string

// A step is a line of a table. features.txt describes the syntax.
type step struct {
	line   string
	input  string
	reason string // a key of reasons, or empty
	timed  bool
}

// A group has steps that are repeated together.
type group []step

func parse(table string) []group {
	var groups []group
	for text := range strings.Lines(table) {
		line := strings.TrimSpace(text)
		if line == "" || line[0] == '#' {
			continue
		}
		var s step
		line, s.reason, _ = strings.Cut(line, " ! ")
		line, s.input, _ = strings.Cut(line, " < ")
		s.line = strings.TrimPrefix(line, "+ ")
		s.timed = s.line == line && !strings.HasPrefix(line, "as ")
		if text[0] != ' ' {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], s)
	}
	return groups
}

// route returns the method and the target of a line, and false if the line is a command.
func route(line string) (method, target string, ok bool) {
	method, target, _ = strings.Cut(line, " ")
	return method, target, slices.Contains([]string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}, method)
}

// arguments returns the words of a command.
func arguments(line string) ([]string, error) {
	r := csv.NewReader(strings.NewReader(line))
	r.Comma = ' '
	return r.Read()
}
