// Package secretmask hides the secrets in the differences that commands print. It does no I/O.
//
// It parses no format, because secrets also stand in comments, in broken files, and in one format within another.
// It hides a line from its first secret to its end, and so hides more than the console, whose text must stay editable.
package secretmask

import (
	"regexp"
	"slices"
	"strings"
)

// Rule finds secrets. It is safe for concurrent use.
type Rule struct {
	word, hump, secret, collection, harmless, ofMCP *regexp.Regexp // for names
	key, noKey, table, separator, plain, shape      *regexp.Regexp // for lines
	nameField, valueField                           *regexp.Regexp // for pairs such as {name: DB_PASSWORD, value: text}
}

// New returns the rule. Its patterns are no variables of the package, because they would then fill the heap of every server.
func New() *Rule {
	re := regexp.MustCompile
	return &Rule{
		word: re(`[\w\p{Han}][\w\p{Han}.-]*(?:\[\d+\])?`),
		hump: re(`([a-z])([A-Z])`),
		secret: re(`password|passwd|pwd|secret|密码|[密秘私]钥|口令|(?:pass.?(?:words?|phrase|code)|pswd?|tokens?|credentials?|salt|cookie|identity|keys?|key.?id|` +
			`authorization|auth(?:orization)?.?code|auth.?user.?info|(?:^|[^a-z]|require|store|key|db|user|basic|redis|master)(?:pass|pw|auth|sig|[as]k|iv))` +
			`(?:[^a-z]+(?:v|values?|text|str|string|content|data|pem|base|hex|hash|enc|encrypted|plain|list|old|new|default|dev|test|uat|prod|master|slave)?)*$`),
		collection: re(`(?:passwords|secrets|tokens|keys)\.[^.]+$`),
		harmless: re(`(?:name|file|path|location|ur[il]|encoder|algorithm|class|type|mode|policy|pattern|prefix|time(?:out)?|expir[a-z]+|ttl|seconds|` +
			`\b(?:max|min).?tokens|proxy.pass|(?:public|routing|cache|primary|partition|sharding).?keys?)$`),
		ofMCP:     re(`(?i)(?:^|\.)(?:env|headers|environment_?variables|exportPath|path|endpointData|url)$`),
		key:       re(`^(?:["']?[\w\p{Han}.-]+(?:["'] ?:| ?:(?:\s|$)| ?= *[^=\s])|<\w)`),
		noKey:     re(`(?:://|</|<(?:entry|prop|add) )$`),
		table:     re(`^\[+[\w.-]+\]+$`),
		separator: re(`^["'”\\]?[ \t]*[:=：>]?[ \t]*`),
		plain:     re(`^(?:true|false|null|[|>][+-]?|["']?\$\{[\w.-]+:?\}|</[\w-]+>|[{[])?["'\]},]*$`),
		// The empty group marks where a secret begins, whatever its key is.
		shape: re(`:\\?/\\?/()[^\s"]*@|\w:()[^\s"]+@(?:tcp|unix)\(|jdbc:oracle:()\S+@|(?:/bot/v2/hook|hooks\.slack\.com/services)/()|\b(?:Bearer|Basic) ()\S{6}|` +
			`()\beyJ[\w-]+\.eyJ|>()\{[\w+/]{43}|\bmysql(?:dump|admin)? ()(?:.* )?-p|\bcurl ()(?:.* )?-u |PRIVATE KEY(?: BLOCK)?-----()|` +
			`()\bMI[GI][\w+/]{1,3}(?:IBA|AgEAM)`),
		nameField:  re(`(?i)(?:name|key|source|_genkey_0)["']?\s*[:=>]\s*["']?([\w\p{Han}.:-]+)`),
		valueField: re(`(?i)(?:value|\bval|default|<string|_genkey_1)(?:["']?\s*[:=>]| \w+=)\s*`),
	}
}

// isSecret reports whether a key has a secret. path is its name, after that of its parent and a dot.
func (r *Rule) isSecret(path string) bool {
	path = strings.ToLower(r.hump.ReplaceAllString(path, "$1-$2"))
	return r.collection.MatchString(path) || r.secret.MatchString(path) && !r.harmless.MatchString(path)
}

// HasSecret reports whether an argument of a command has a secret, as db.password=text has.
func (r *Rule) HasSecret(arg string) bool {
	return strings.ContainsAny(arg, "=:") && r.cuts("", []string{arg})[0] < len(arg)
}

// block is a key with the lines that are indented below it.
type block struct {
	indent   int
	name     string
	isSecret bool // lines without a key are its value
	hasValue bool // the value has begun, so all lines belong to it
}

// cuts returns how many bytes of each line may be shown. The lines have no line ends.
func (r *Rule) cuts(dataID string, lines []string) []int {
	cuts := make([]int, len(lines))
	isFile := slices.ContainsFunc([]string{".yaml", ".yml", ".properties", ".json", ".toml", ".xml"}, func(e string) bool { return strings.HasSuffix(dataID, e) })
	if !isFile && r.isSecret(strings.TrimSuffix(dataID, ".txt")) { // such as store.db.password
		return cuts
	}
	isMCP := strings.HasSuffix(dataID, "-mcp-server.json")
	paired := r.pairedLines(lines)
	open := []block{{indent: -1}} // the first is the table of TOML
	var beforeComment []block     // a comment has blocks of its own, and ends none
	var until string              // the text that ends a secret of several lines; "\n" for the next line
	for n, line := range lines {
		text := strings.TrimLeft(line, "\ufeff \t#;/-")
		start := len(line) - len(text)
		indent := len(strings.TrimPrefix(line[:start], "\ufeff"))
		cuts[n] = len(line)
		if until == "" && (text == "" || text == "{" || text == "[") {
			continue
		}
		switch isComment, top := strings.ContainsAny(line[:start], "#;/"), open[len(open)-1]; {
		case isComment && beforeComment == nil:
			beforeComment = slices.Clone(open)
			if top.hasValue && margin(line) <= top.indent {
				open = open[:len(open)-1]
			}
		case !isComment && beforeComment != nil:
			open, beforeComment = beforeComment, nil
		}
		hasKey := r.key.MatchString(text)
		parent := open[len(open)-1]
		for isAwaited := parent.isSecret && !parent.hasValue && !hasKey; parent.indent >= indent && !isAwaited; parent = open[len(open)-1] {
			open = open[:len(open)-1]
		}
		b, cut := r.scan(text, parent.name, paired[n], isMCP)
		b.indent = indent
		cuts[n] = start + cut
		switch {
		case until == "" && r.table.MatchString(line):
			open = []block{{indent: -1, name: b.name}}
		case until != "" || parent.hasValue || parent.isSecret && !hasKey && strings.Trim(text, "]},") != "":
			cuts[n] = min(start, margin(line)+len("- "))
			if until == "" || strings.Contains(line+"\n", until) {
				until = continuation(line, b)
			}
		case b.isSecret:
			until = continuation(line, b)
			fallthrough
		default:
			if until == "" || b.hasValue {
				open = append(open, b)
			}
		}
	}
	return cuts
}

// scan returns the block that a line begins, and where its first secret is. text has no indentation.
func (r *Rule) scan(text, parent string, isPaired, isMCP bool) (b block, cut int) {
	cut = len(text)
	found := func(name string, at int) {
		isPlain := r.plain.MatchString(text[at:])
		b = block{name: name, isSecret: true, hasValue: b.hasValue || !isPlain || strings.ContainsAny(text[at:], "|") || strings.HasPrefix(text[at:], ">")}
		if !isPlain {
			cut = min(cut, at)
		}
	}
	for i, at := range r.word.FindAllStringIndex(strings.ReplaceAll(text, `\n`, "  "), -1) {
		before, name, after := text[max(0, at[0]-8):at[0]], text[at[0]:at[1]], text[at[1]:]
		path := name
		if i == 0 {
			b.name = name
			path = parent + "." + name
		}
		value := at[1] + len(r.separator.FindString(after))
		isProse := i > 0 && strings.HasSuffix(before, " ") && (after == "" || after[0] == ' ') && strings.TrimSpace(text[at[1]:value]) == ""
		isAnchor := strings.HasSuffix(" "+before, " &") || strings.HasSuffix(before, "[&") // a secret key may refer to it
		isKey := !isProse && !strings.HasPrefix(after, "/") && !r.noKey.MatchString(before)
		if ofMCP := isMCP && r.ofMCP.MatchString(name); ofMCP || isAnchor || isKey && (r.isSecret(name) || i == 0 && r.isSecret(path)) {
			found(name, value)
			b.hasValue = b.hasValue || ofMCP
			break
		}
	}
	if at := r.valueField.FindStringIndex(text); at != nil && isPaired {
		found(b.name, at[1])
	}
	if at := r.shape.FindStringSubmatchIndex(text); at != nil {
		found(b.name, slices.Max(at[2:]))
	}
	return b, cut
}

// pairedLines marks the lines of each record in which a field such as "name" has the name of a secret.
func (r *Rule) pairedLines(lines []string) []bool {
	const reach = 20 // lines on each side, which keeps the time linear
	paired := make([]bool, len(lines))
	for n, line := range lines {
		if !slices.ContainsFunc(r.nameField.FindAllStringSubmatch(line, -1), func(m []string) bool { return r.isSecret(m[1]) }) {
			continue
		}
		column := len(line) - len(strings.TrimLeft(line, " \t-"))
		paired[n] = true
		for i := n; i > max(0, n-reach) && margin(lines[i]) >= column; i-- {
			paired[i-1] = true
		}
		for i := n + 1; i < min(len(lines), n+reach) && (margin(lines[i]) >= column || lines[i] == ""); i++ {
			paired[i] = true
		}
	}
	return paired
}

// continuation returns the text that ends the secret of a line, if it goes on whatever the indentation is.
func continuation(line string, b block) string {
	has := func(part string) bool { return strings.Contains(line, part) }
	switch {
	case strings.HasSuffix(line, `\`):
		return "\n"
	case !b.isSecret:
		return ""
	case has("-----BEGIN") && !has("-----END"):
		return "-----END"
	case strings.Count(line, `'''`) == 1:
		return `'''`
	case strings.Count(line, `"""`) == 1:
		return `"""`
	case has(`="`) && strings.Count(line, `"`) == 1:
		return `"`
	case has("<"+b.name+">") && !has("</"+b.name):
		return "</" + b.name
	case strings.HasSuffix(line, "= ["):
		return "]"
	}
	return ""
}

func margin(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }
