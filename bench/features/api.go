package main

import (
	"path"
	"regexp"
	"strings"

	"github.com/tidwall/gjson"
)

// routes are those of an operator API, such as "DELETE users/{name}".
type routes []string

func routesOf(openAPI string) routes {
	var all routes
	for name, methods := range gjson.Get(openAPI, "paths").Map() {
		for method := range methods.Map() {
			all = append(all, strings.ToUpper(method)+" "+name[1:])
		}
	}
	return all
}

var placeholder = regexp.MustCompile(`\{[\w.-]+\}`)

// find returns the route that a line calls, or "".
func (all routes) find(line string) string {
	line, _, _ = strings.Cut(line, "?")
	for _, r := range all {
		if ok, _ := path.Match(placeholder.ReplaceAllString(r, "*"), line); ok {
			return r
		}
	}
	return ""
}
