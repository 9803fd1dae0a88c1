package secretmask

import (
	"html"
	"slices"
	"strconv"
	"strings"
)

// deepestEscape is the number of levels of escapes that are read, as in JSON within JSON within JSON.
const deepestEscape = 2

// secretsOf returns the secrets of a text that has been unescaped depth times.
func (s scanner) secretsOf(depth int) []Range {
	var lines []Range
	for _, value := range append(s.shapedSecrets(), s.namedSecrets()...) {
		lines = append(lines, s.linesOf(value)...)
	}
	secrets := s.withoutPlaceholders(lines)
	if depth < deepestEscape {
		secrets = append(secrets, s.escapedSecrets(depth)...)
	}
	return secrets
}

// namedSecrets returns the values that are secrets because of the names of their keys.
func (s scanner) namedSecrets() (secrets []Range) {
	var last [kindCount]Range // keys within the last value of a kind are skipped, which keeps the time linear
	var aliases [kindCount]map[string]bool
	for key := range s.keys() {
		if last[secret].contains(key.From) {
			continue
		}
		kind := s.classify(key.parent, key.name)
		if kind == plain || last[kind].contains(key.From) {
			continue
		}
		for _, value := range s.valuesOf(key) {
			last[kind] = value
			written := strings.TrimSpace(s.of(value))
			if s.isSecretValue(kind, written) {
				secrets = append(secrets, value)
			}
			if !strings.Contains(written, "*") {
				continue
			}
			if aliases[kind] == nil {
				aliases[kind] = map[string]bool{}
			}
			for _, name := range s.readAll(value, `(?:^|[\s,])\*([^\s,[\]{}]+)`) {
				aliases[kind][s.of(name)] = true
			}
		}
	}
	for k, names := range aliases {
		if len(names) > 0 {
			secrets = append(secrets, s.anchoredSecrets(kind(k), names)...)
		}
	}
	return secrets
}

// anchoredSecrets returns the values of YAML anchors that are secrets because keys of a kind refer to them.
func (s scanner) anchoredSecrets(kind kind, names map[string]bool) (secrets []Range) {
	end := 0 // of the last value and its comment
	for _, anchor := range s.readAll(s.all(), `[\s[,](&[^\s,[\]{}]+)`) {
		if anchor.From < end || !names[s.of(anchor)[1:]] {
			continue
		}
		anchor.To = s.read(anchor.To, `^([ \t]*)`)[0].To
		for _, value := range s.anchoredValue(anchor) {
			end = s.read(value.To, `^((?:#.*)?)`)[0].To
			if s.isSecretValue(kind, strings.TrimSpace(s.of(value))) {
				secrets = append(secrets, value)
			}
		}
	}
	return secrets
}

// escapedSecrets returns the secrets that escape sequences disguise, such as those of a file within a JSON string. It scans
// each such string again without the escapes, and likewise each line with the escapes of properties or XML.
func (s scanner) escapedSecrets(depth int) (secrets []Range) {
	lines := slices.Concat(slices.Collect(s.linesWith(`\`)), slices.Collect(s.linesWith("&quot;")), slices.Collect(s.linesWith("&lt;")))
	for _, line := range joined(lines) {
		parts := s.readAll(line, `"([^"\\]*(?:\\.[^"\\]*)*)"?`)
		if s.re(`\\[:=]|&quot;|&lt;`).MatchString(s.of(line)) {
			parts = append(parts, line)
		}
		for _, part := range parts {
			plain, origins := s.unescaped(part)
			if origins == nil || !strings.ContainsAny(plain, ":=<") {
				continue
			}
			for _, r := range (scanner{s.Rule, plain}).secretsOf(depth + 1) {
				secrets = append(secrets, Range{origins[r.From], origins[r.To]})
			}
		}
	}
	return secrets
}

// unescaped returns a part of the text without its escapes, and where each of its bytes and its end have come from.
// origins is nil if the part has no escapes.
func (s scanner) unescaped(part Range) (plain string, origins []int) {
	if !strings.ContainsAny(s.of(part), `\&`) {
		return "", nil
	}
	escapes := s.readAll(part, `(\\u[\da-fA-F]{4}|\\.|&(?:quot|lt|gt|amp);)`)
	if len(escapes) == 0 {
		return "", nil
	}
	var b strings.Builder
	at := part.From
	for _, escape := range append(escapes, Range{part.To, part.To}) {
		for ; at < escape.From; at++ {
			b.WriteByte(s.text[at])
			origins = append(origins, at)
		}
		char := characterOf(s.of(escape))
		b.WriteString(char)
		origins = append(origins, slices.Repeat([]int{at}, len(char))...)
		at = escape.To
	}
	return b.String(), append(origins, part.To)
}

// characterOf returns the character that an escape sequence stands for.
func characterOf(sequence string) string {
	switch {
	case sequence == "" || sequence[0] == '&':
		return html.UnescapeString(sequence)
	case sequence == `\n`:
		return "\n"
	case sequence == `\r` || sequence == `\t`:
		return " "
	case len(sequence) == len(`\u0000`):
		code, _ := strconv.ParseUint(sequence[2:], 16, 16) // the pattern admits only digits
		return string(rune(code))
	}
	return sequence[1:]
}

// withoutPlaceholders returns the secret parts of values. A placeholder is no secret, but its default is.
func (s scanner) withoutPlaceholders(values []Range) (secrets []Range) {
	const placeholder = `^(?:Bearer |Basic )?(?:\$\{[\w.[\]-]+:?\}[:/]?){1,9}(?: +#.*)?$|^@[a-z]+(?:[.-][a-z]+)+@$` +
		`|^#\{[\w.,= ]+\},?$|^\{\{ ?[\w.]+ ?\}\}$` // MyBatis, and templates
	for _, r := range values {
		value := s.of(r)
		if strings.ContainsAny(value, "{@") && s.re(placeholder).MatchString(value) {
			continue
		}
		opening := s.re(`^(?:\$\{[\w.[\]-]+:){1,5}`).FindString(value)
		if closing := strings.Repeat("}", strings.Count(opening, "{")); opening != "" && strings.HasSuffix(value, closing) {
			r = Range{r.From + len(opening), r.To - len(closing)}
			if s.re(`^(?:\$\{[\w.[\]-]+\})?$`).MatchString(s.of(r)) {
				continue
			}
		}
		secrets = append(secrets, r)
	}
	return secrets
}

// withoutSealed cuts the sealed values out of secrets, which are in order. Everybody may see those.
func (s scanner) withoutSealed(secrets []Range) (rest []Range) {
	var sealed []Range
	for at := range s.positions("SEALED(") {
		sealed = append(sealed, s.read(at, `^(SEALED\(v\d+\.[\w.-]+\))`)...)
	}
	for _, r := range secrets {
		for len(sealed) > 0 && sealed[0].To <= r.From {
			sealed = sealed[1:]
		}
		for i := 0; i < len(sealed) && sealed[i].From < r.To; i++ {
			if r.From < sealed[i].From {
				rest = append(rest, Range{r.From, sealed[i].From})
			}
			r.From = sealed[i].To
		}
		if r.From < r.To {
			rest = append(rest, r)
		}
	}
	return rest
}
