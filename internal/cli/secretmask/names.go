package secretmask

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// kind says how surely the name of a key promises a secret.
type kind int

const (
	plain    kind = iota
	possible      // such as request-key, which may hold a cryptographic key or the key of a map
	likely        // such as password-reports
	secret
	kindCount
)

// These patterns match a name as lower-case words with a space before each, so that accessKey, access-key and ACCESS_KEY are equal.
const (
	// These words may follow the telling word, as in db.password.0 or aes-key-value.
	qualifiers = `(?: (?:\d+|v|values?|text|str|string|content|data|pem|base|hex|hash|enc|encrypted|plain|list|old|new|default|dev|test|uat|prod|` +
		`master|slave))+$`
	secretName = `(?:pass ?words?|passwd|pass ?phrase|passcode|pwd|pswd?| pw| (?:require|store|key|db|user)?pass|secrets?|secret ?id|tokens?|` +
		`credentials?|salt| sig|authorization(?: code)?|(?:basic|redis|master) ?auth|auth user info| cookie|server identity| [as]k| iv|` +
		`access ?key ?id|密码|[密秘私]钥|口令|(?:access|account|secret|private|api|app|auth|token|jwt|sign|signing|signature|crypt(?:o|or|ion)?|` +
		`cipher|security|license|master|mch|pay| aes| des| rsa| sm|hmac)(?: v)?(?: \d+)? ?keys?)$`
	secretCollection = ` (?:passwords|secrets|tokens|(?:api|access|secret|private) ?keys)$`
	harmlessName     = `(?: (?:max|min|num)(?: \w+)? tokens?|requested tokens|proxy pass|` +
		`(?:public|pub|routing|cache|primary|partition|sharding|unique|update|gen) ?keys?)$`
	// These words describe a secret, as in password-encoder.
	description = `(?:name|file|path|location|ur[il]| ref|encoder|algorithm|class|type|mode|policy|pattern|regexp?|prefix|param(?:eter)?|column|` +
		`field|attribute|issuer|audience|time(?:out)?|expir\w+|ttl|seconds)$`
)

// hasHint reports whether a name has a part without which no pattern matches. It runs for each word of a content.
func hasHint(name string) bool {
	for i := range len(name) {
		for _, hint := range hintsAt(name[i]) {
			if hint != "" && len(name)-i >= len(hint) && strings.EqualFold(name[i:i+len(hint)], hint) {
				return true
			}
		}
	}
	return false
}

// hintsAt returns the hints that may begin with a byte.
func hintsAt(first byte) [4]string {
	if first >= utf8.RuneSelf {
		return [4]string{"密", "秘", "口令", "私钥"}
	}
	switch unicode.ToLower(rune(first)) {
	case 'a':
		return [4]string{"auth", "ak"}
	case 'c':
		return [4]string{"credential", "cookie"}
	case 'i':
		return [4]string{"identity", "iv"}
	case 'k':
		return [4]string{"key"}
	case 'p':
		return [4]string{"pass", "pw", "psw"}
	case 's':
		return [4]string{"secret", "salt", "sk", "sig"}
	case 't':
		return [4]string{"token"}
	}
	return [4]string{}
}

// classify returns the kind of a key. parent may be empty.
func (r *Rule) classify(parent, name string) kind {
	if !hasHint(name) && !hasHint(parent) {
		return plain
	}
	path := strings.TrimPrefix(parent+"."+name, ".")
	r.mu.Lock()
	defer r.mu.Unlock()
	k, isKnown := r.kinds[path]
	if !isKnown {
		const mostKept = 10_000
		if len(r.kinds) >= mostKept {
			clear(r.kinds)
		}
		k = r.kindOf(path)
		r.kinds[path] = k
	}
	return k
}

func (r *Rule) kindOf(path string) kind {
	words := r.wordsOf(path)
	has := func(pattern string) bool { return r.re(pattern).MatchString(words) }
	switch {
	case has(harmlessName):
		return plain
	case has(secretName), r.re(secretCollection).MatchString(r.wordsOf(path[:strings.LastIndexByte(path, '.')+1])):
		return secret
	case has(description):
		return plain
	case has(`password|passwd| pwd|secret`):
		return likely
	case has(`(?:keys?| auth(?: code)?)$`):
		return possible
	}
	return plain
}

func (r *Rule) wordsOf(name string) string {
	words := r.re(`[A-Z]?[a-z]+|[A-Z]+|\d+|\p{Han}+`).FindAllString(r.re(`([A-Z])([A-Z][a-z])`).ReplaceAllString(name, "$1 $2"), -1)
	return r.re(qualifiers).ReplaceAllString(" "+strings.ToLower(strings.Join(words, " ")), "")
}

// isSecretValue reports whether the value of a key is a secret. A likely key needs a single word that is not a path or URL.
// A possible key needs a value that looks generated.
func (r *Rule) isSecretValue(k kind, value string) bool {
	if k == secret {
		return !slices.Contains([]string{"true", "false", "null", "~"}, value)
	}
	literal := r.re(`^\$\{[\w.-]+:(.*)\}$`).ReplaceAllString(value, "$1")
	if k == likely {
		return len(literal) >= 6 && !r.re(`[^!-~]|^/[a-z/*-]+$|://`).MatchString(literal)
	}
	return len([]rune(literal)) >= 8 && !strings.ContainsAny(literal, space+".:") && r.re(`\d|^[A-Za-z+/=]{16}`).MatchString(literal)
}

// isSecretOf reports whether a whole text is a secret because of its name, such as store.db.password. A file of settings is
// not, because its own keys tell its secrets.
func (r *Rule) isSecretOf(name, text string) bool {
	if !hasHint(name) || r.re(`(?i)\.(?:ya?ml|properties|json|toml|xml|html)$`).MatchString(name) {
		return false
	}
	k := r.classify("", r.re(`(?i)\.txt$`).ReplaceAllString(name, ""))
	if k == plain || strings.Contains(text, "\n") && r.re(`(?m)^[ \t]*(?:[<{]|[\w.-]+ ?(?::\s|= ?[^=\s]))`).MatchString(text) {
		return false
	}
	return r.isSecretValue(k, text)
}
