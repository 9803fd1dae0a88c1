package secretmask

import "strings"

// shapedSecrets returns the values that are secrets because of their form, whatever their keys are.
func (s scanner) shapedSecrets() (secrets []Range) {
	for _, shape := range []struct{ literal, pattern string }{
		{"@", `://([\w-]{20,})@`}, // scheme://token@host
		{"@", `rediss?://([^\s:@/]+)@`},
		{"jdbc:oracle:", `jdbc:oracle:\w+:\w+/(\S+)@`},
		{"@", `\w:((?:[^\s"/]|/[^\s"/])[^\s"]*)@(?:(?:tcp|unix)?\(|/\w)`}, // the MySQL driver of Go
		{"hook", `(?:/bot/v2/hook|hooks\.slack\.com/services)/([\w/-]+)`},
		{"Basic ", `\bBasic ([A-Za-z\d+/]{6,}={1,2})`},
		{".eyJ", `(?:^|[^\w-])(eyJ[\w-]+\.eyJ[\w-]+\.[\w-]+)`}, // a JSON Web Token
		{">{", `>(\{[\w+/]{43,}={0,2}\})<`},                    // a password that Maven has encrypted
		{" -p", `\bmysql(?:dump|admin)? (?:.*? )?-p([^\s"]+)`},
		{" -u ", `\bcurl (?:.*? )?-u ["']?\w+:([^\s"]+)`},
		{"MI", `\b(MI[GI][\w+/]{1,3}(?:IBADAN|IBAAK|AgEAM)[\w+/=]+)`}, // a private key in Base64, without the lines of PEM
		{"stats", `^[ \t#]*stats[ \t]+auth[ \t]+[^\s:]+:(\S+)`},       // HAProxy
		{"password", `^[ \t#]*user[ \t]+\S+[ \t]+(?:groups[ \t]+\S+[ \t]+)?(?:insecure-)?password[ \t]+(?:"([^"]*)|'([^']*)|(\S+))`},
	} {
		for line := range s.linesWith(shape.literal) {
			secrets = append(secrets, s.readAll(line, shape.pattern)...)
		}
	}
	for _, scheme := range []string{"Bearer ", "Basic "} {
		for line := range s.linesWith(scheme) {
			for _, token := range s.readAll(line, `\b(?:Bearer|Authorization, ?Basic) ([\w.~+/=-]+)`) {
				if s.isAt(token.From, `^\S{8}`) {
					secrets = append(secrets, token)
				}
			}
		}
	}
	if strings.Contains(s.text, "PRIVATE KEY") {
		secrets = append(secrets, s.readAll(s.all(), `-----BEGIN [A-Z0-9 ]{0,20}PRIVATE KEY(?: BLOCK)?-----((?s).*?)(?:-----END|$)`)...)
	}
	for at := range s.positions("://") {
		secrets = append(secrets, s.passwordOfURL(at)...)
	}
	return secrets
}

// passwordOfURL returns the password of scheme://user:password@host. at is the position after the scheme.
func (s scanner) passwordOfURL(at int) []Range {
	const longestURL = 900
	s = s.upTo(at + longestURL)
	s = s.upTo(s.lineEnd(at))
	if !strings.Contains(s.text[at:], "@") {
		return nil
	}
	user := s.read(at, `^(://(?:\$\{[^}\s]*\}|[^\s:/"'<{])*:)`)
	if user == nil || s.isAt(user[0].To, `^(?:\d+|\$\{[^}\s]*\})[/?,;]`) { // that is a port
		return nil
	}
	rest := s.read(user[0].To, `^(.*?)(?:[\s"<]|://|[?&;]\w+=|$)`)[0]
	if size := strings.LastIndexByte(s.of(rest), '@'); size > 0 {
		return []Range{{rest.From, rest.From + size}}
	}
	return nil
}
