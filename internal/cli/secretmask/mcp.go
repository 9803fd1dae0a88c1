package secretmask

import "strings"

// isSpecification reports whether a configuration describes an MCP server or its tools. Credentials have any name there,
// so their place decides.
func isSpecification(dataID string) bool {
	return strings.HasSuffix(dataID, "-mcp-server.json") || strings.HasSuffix(dataID, "-mcp-tools.json")
}

// secretsOfSpecification returns the values of environment variables and headers, and the queries of addresses. The JSON may
// have syntax errors.
func (s scanner) secretsOfSpecification() (secrets []Range) {
	type part struct {
		name string // of the current member
		// within is { in a collection of values, [ in one of inputs such as {"name": "KEY", "value": "text"}, and s in a schema.
		within byte
	}
	open := []part{{}}
	for _, match := range s.re(`"((?:[^"\\\n]|\\.)*)"?(\s*:)?|(-?\d[\d.eE+-]*)|[{}[\]]`).FindAllStringSubmatchIndex(s.text, -1) {
		parent, value := &open[len(open)-1], groupOf(match, 0)
		switch first := s.text[match[0]]; {
		case match[4] >= 0:
			parent.name = s.of(value)
		case first == '{' || first == '[':
			within := parent.within
			if within == 0 && s.re(`(?i)^(?:env|headers|environment_?variables)$`).MatchString(parent.name) {
				within = first
			} else if parent.name == "inputSchema" || parent.name == "outputSchema" {
				within = 's'
			}
			open = append(open, part{within: within})
		case first == '}' || first == ']':
			open = open[:max(1, len(open)-1)]
		case parent.within == '{', parent.within == '[' && s.re(`(?i)^(?:value|default(?:_?value)?)?$`).MatchString(parent.name):
			secrets = append(secrets, value)
		case s.re(`^(?:exportPath|path|endpointData|url)$`).MatchString(parent.name):
			secrets = append(secrets, s.readAll(value, `[?#](.+)`)...)
		}
	}
	return secrets
}
