package secretmask

import (
	"strings"
	"unicode/utf8"
)

// reach is how many bytes on each side of a name may have its value.
const reach = 1000

// valuesOf returns the values of a key. There are none if the word is no key, or if its value is a mapping.
func (s scanner) valuesOf(k key) []Range {
	line := s.lineBefore(k.From, 250)
	// follows reports whether the key follows a pattern. Each match of the pattern ends with one of the bytes in ends.
	follows := func(ends, pattern string) bool {
		return line != "" && strings.Contains(ends, line[len(line)-1:]) && s.re(pattern).MatchString(line)
	}
	switch {
	case follows("<:", `<(?:\w+:)?$`), strings.HasSuffix(line, "<!--") && s.isAt(k.From, `^[\w.-]+>`):
		return s.elementValues(k)
	case strings.HasSuffix(line, "${"):
		return s.upTo(k.To+longest).read(k.To, `^:((?:\$\{[^}\n]*\}|[^}\n])*)`)
	case strings.HasPrefix(s.text[k.From:], "key=") && s.re(`<(?:entry|prop|add)\s(?:[^<>]*\s)?$`).MatchString(s.before(k.From, 210)):
		return nil // the key of a map
	case k.column == inLine && strings.HasPrefix(s.text[k.To:], ":") && follows("/", `\S/$`):
		return nil // a host or an image, as in http://token:80
	// The key is itself the value of a field such as "name". Colons separate the parts of a key in .NET.
	case follows(`"':`, `(?i)(?:name|key|(?:^|\s)source|<bean id) ?= ?["'](?:[\w:]+:)?$`) && s.isAt(k.From, `^[^\s:="']+["']`):
		return s.elementValues(k)
	}
	if separator := s.read(k.To, `^((?:\\?["'”])?[ \t]*[:=：][ \t]*)`); separator != nil {
		return s.assignedValue(k, separator[0])
	}
	switch {
	case s.re(`(?i)<[\w-]*(?:name|key)>\s*$`).MatchString(s.before(k.From, 100)):
		return s.siblingElements(k)
	case follows(`: "'`, `(?i)(?:name|key|_genkey_0)["']? *: *["']?$`):
		return s.siblingFields(k)
	case follows("=", `(?:Header|Parameter)=$`): // a filter of Spring Cloud Gateway
		return s.read(k.To, `^, *([^"\n]*)`)
	case strings.HasSuffix(line, "--") && s.re(`[\s"']--$`).MatchString(s.before(k.From, 3)):
		return s.flagValue(k)
	case follows(" \t$", `(?:^|[\s{;])(?:(?:\w+_set_header|add_header|\w+_param|set-header|add-header)[ \t]+|set[ \t]+\$)$`):
		return s.directiveValue(k)
	case k.column == 0 && !s.isAt(k.To, `^[ \t]+\{(?m:$)`): // a property with a space instead of the equals sign
		return s.read(k.To, `^[ \t]+(.+)`)
	case follows(" \t#", `^[ \t#]+$`) && s.isAt(k.From, `^\w+\.`):
		return s.read(k.To, `^[ \t]+([!-~]+)(?m:$)`)
	}
	return nil
}

// flagValue returns the argument after a flag of a command, unless that is another flag.
func (s scanner) flagValue(k key) []Range {
	gap := s.read(k.To, `^(["'],\s*|["']?\n *- | +)`)
	if gap == nil || s.isAt(gap[0].To, `^["']?-`) {
		return nil
	}
	return s.read(gap[0].To, `^(?:"([^"\n]*)|'([^'\n]*)|([^\s"',]+))`)
}

// directiveValue returns the value that nginx or HAProxy gives to a header or a variable, unless that comes from a variable.
func (s scanner) directiveValue(k key) []Range {
	if s.isAt(k.To, `^[ \t]+["']?(?:Bearer |Basic )?(?:\$\{?\w+\}?|%\[[^\]\n]*\])["']?(?:[\s;]|$)`) {
		return nil
	}
	return s.read(k.To, `^[ \t]+(?:"([^"\n]*)|'([^'\n]*)|((?:\\ |[^\s;])+))`)
}

// assignedValue returns the value after a colon or an equals sign. separator has the closing quote of the key, and spaces.
func (s scanner) assignedValue(k key, separator Range) []Range {
	sign, start := s.of(separator), separator.To
	if quoted := s.quotedValue(start); quoted != nil {
		return quoted
	}
	near := s.upTo(start + longest)
	if list := near.read(start, `^\[((?:"(?:\\.|[^"\\\n])*"|[^[\]{"])*)\](?:[\s,}]|$)`); list != nil {
		return list
	}
	switch {
	case strings.Contains(sign, "=") && k.column == inLine:
		return s.parameterValue(k, start)
	case strings.Contains(sign, "="):
		end := s.lineEnd(start)
		for end < len(s.text) && s.text[end-1] == '\\' { // a backslash continues the line
			end = s.lineEnd(end + 1)
		}
		return []Range{{start, end}}
	case near.isAt(start, `^[\s[]*\{(?:[\s"'}/]|[\w.-]+:)`): // a mapping; but {noop}text is a password of Spring Security
		return nil
	}
	// A string that begins on the next line, spans lines, or contains a quote that is not escaped. It does not reach into the next key.
	if irregular := near.read(start, `^\s*"((?s).*?)"(?:[ \t]*(?:[,}]|(?m:$))| *:)`); irregular != nil && !s.isAt(irregular[0].To, `^" *:`) {
		return irregular
	}
	if strings.Contains(sign, `"`) {
		if literal := s.read(start, `^(true|false|null|\d+)[,}\n]`); literal != nil {
			return literal
		}
	}
	switch {
	case k.column != inLine:
		return []Range{s.indentedValue(start, k)}
	case sign == ":" && s.re(`\w:`).MatchString(s.before(k.From, 2)): // a part of a name, such as the Redis key user:token:id
		return nil
	}
	return s.read(start, `^((?:\$\{[^}\n]{0,200}\}|[^,}\n])*)`)
}

// anchoredValue returns the value after an anchor of YAML, whose range has the spaces that follow it.
func (s scanner) anchoredValue(anchor Range) []Range {
	line := s.lineBefore(anchor.From, reach)
	k := key{Range: anchor, isComment: strings.HasPrefix(strings.TrimSpace(line), "#")}
	if s.re(`(?:^|\s)[[{]|,\s*$`).MatchString(line) {
		k.column = inLine
	} else if owner := s.re(`[^\s#-]|- +$|.$`).FindStringIndex(line); owner != nil { // the key of the line, or else the last dash of a list
		k.column = owner[0]
	}
	return s.assignedValue(k, Range{anchor.To, anchor.To})
}

// parameterValue returns the value of a parameter within a line. The text before the key shows what separates the parameters.
func (s scanner) parameterValue(k key, start int) []Range {
	const (
		value = `^((?:\{[^}"\n]{0,200}\})?(?:\\"|&amp;|.)*?)`
		end   = `|"|</|\]\]>|(?m:$))` // of the enclosing string, element or line
	)
	switch before := s.lineBefore(k.From, 21); {
	case s.re(`(?:[?&]|&amp;)$`).MatchString(before):
		return s.read(start, value+`(?:\s|[&;](?:amp;)?[\w.-]+=`+end)
	case s.re(`(?:;[\w ]*|")$`).MatchString(before):
		return s.read(start, value+`(?:;(?:[\w .]+=|["']|(?m:$))`+end)
	case s.re(`, ?$`).MatchString(before):
		return s.read(start, value+`(?:, ?\w+=`+end)
	}
	return s.read(start, value+`(?:\s`+end)
}

// quotedValue returns the text between quotes, if the value ends with the closing quote.
func (s scanner) quotedValue(start int) []Range {
	return s.read(start, `^(?:"""((?s).*?)"""|'''((?s).*?)'''|"((?:[^"\\\n]|\\.)*)"|'((?:''|[^'\n])*)'|\\"((?:[^"\\\n]|\\[^"])*)\\")(?:[\s,;}\]/>)"']|$)`)
}

// indentedValue returns a value of YAML: the rest of the line without a comment, and the following lines that are indented
// further than the key.
func (s scanner) indentedValue(start int, k key) Range {
	end := s.lineEnd(start)
	isBlock := s.isAt(start, `^[|>][\d+-]{0,2}(?:[ \t]+#.*)?[ \t]*(?m:$)`)
	value := Range{end, end}
	if !isBlock {
		value.From = s.read(start, `^((?:&[\w-]+ +)?)`)[0].To
		// A # directly before a word may be meant as a part of the password.
		if comment := s.readAll(Range{value.From - 1, end}, `\s(#)(?:[^!-~]|$)`); comment != nil {
			value.To = comment[0].From
		}
	}
	mayBeList := value.From == value.To && !isBlock
	for end < len(s.text) {
		line := Range{end + 1, s.lineEnd(end + 1)}
		end = line.To
		written, content := s.of(line), s.of(line)
		if k.isComment {
			if !strings.HasPrefix(strings.TrimSpace(written), "#") {
				break
			}
			content = strings.ReplaceAll(written, "#", " ")
		}
		text := strings.TrimLeft(content, space)
		isItem := mayBeList && strings.HasPrefix(text, "- ")
		if mayBeList {
			text = strings.TrimLeft(text, space+"-")
		}
		if text == "" || !isBlock && text[0] == '#' {
			continue
		}
		indentation := len(content) - len(text)
		if utf8.RuneCountInString(content[:indentation]) <= k.column || !isBlock && s.re(`^[^\s:]+ *:(?:\s|$)`).MatchString(text) {
			break
		}
		// In a comment, a single word or a string below a key without a value is that value. Other lines are prose.
		if k.isComment && !isBlock && !isItem && (value.From < value.To || !s.re(`^(?:[!-~]+|".*"|'.*')(?:\s+#|\s*$)`).MatchString(written[indentation:])) {
			break
		}
		if value.From == value.To {
			value.From = line.From
		}
		value.To = line.To
	}
	return value
}
