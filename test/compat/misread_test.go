//go:build unix

package compat

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

// TestMisreadingsAgreeWithSpring checks that Spring Boot reads the contents with a warning as the warning says, and
// that ordinary contents get none.
func TestMisreadingsAgreeWithSpring(t *testing.T) {
	cases := []struct{ content, properties, code string }{
		{"db:\n\u00a0\u00a0url: x", "{db=, \u00a0\u00a0url=x}", "special-space"},
		{"db:\n\u3000url: x", "{db=, \u3000url=x}", "special-space"},
		{"a: 1\n\ufeffb: 2", "{a=1, \ufeffb=2}", "special-space"},
		{"host: db\u200b", "{host=db\u200b}", "special-space"},
		{"a:\n  -\u00a0b", "{a=-\u00a0b}", "special-space"},
		{"a: 1\u00a0# c", "{a=1\u00a0# c}", "special-space"},
		{"code: 0123", "{code=83}", "spring-octal"},
		{"password: 000000", "{password=0}", "spring-octal"},
		{"opens: [9:30]", "{opens[0]=570}", "spring-base-60"},
		{"version: 1.10", "{version=1.1}", "spring-rewritten-number"},
		{"phone: +8613800000000", "{phone=8613800000000}", "spring-rewritten-number"},
		{"commit: 12e34567", "{commit=Infinity}", "spring-rewritten-number"},
		{"wallet: 0x10000000000000000", "{wallet=18446744073709551616}", "spring-rewritten-number"},
		{"areas:\n  010: Beijing", "{areas[8]=Beijing}", "spring-rewritten-number"},
		{"order:\n  no: 7", "{order[false]=7}", "spring-key-boolean"},
		{"countries: [SE, NO]", "{countries[0]=SE, countries[1]=false}", "spring-value-boolean"},
		{"password: #Summer24", "{password=}", "yaml-meant-hash"},
		{"password: abc #def", "{password=abc}", "yaml-cut-value"},
		{"db:\r\n  apiKey: 123 #a!b\r\n  user: app\r", "{db.apiKey=123, db.user=app}", "yaml-cut-value"},
		{"users:\n  - db.password: a b #1", "{users[0].db.password=a b}", "yaml-cut-value"},
		{"password: yes", "{password=true}", "spring-rewritten-boolean"},
		{"client-secret: Off", "{client-secret=false}", "spring-rewritten-boolean"},
		{"use.userPassword: TRUE", "{use.userPassword=true}", "spring-rewritten-boolean"},
		{"colour: #ff0000\nb: 1", "{colour=, b=1}", "yaml-meant-hash"},
		{"password: &Summer24", "{password=}", "yaml-meant-ampersand"},
		{"path: {id}", "{path.id=}", "yaml-braces"},
		{"name: “shop”", "{name=“shop”}", "yaml-wide-quotes"},
		{"hosts: [a，b]", "{hosts[0]=a，b}", "yaml-wide-comma"},
		{`dir: "C:\temp"`, "{dir=C:\temp}", "yaml-path-escape"},
		{"hosts:\n  - a\n    - b", "{hosts[0]=a - b}", "yaml-swallowed-item"},
		{"routes:\n  -id: a", "{routes.-id=a}", "yaml-meant-item"},
		{"a.b: 1\na:\n  b: 2", "{a.b=2}", "spring-repeated"},

		{"ratio: 0.50\nsize: 1_000\nmask: 0xFF\nmode: 0644", "{ratio=0.5, size=1000, mask=255, mode=420}", ""},
		{"version: 1.0\nzip: 089\nat: 08:30\nports: 8080:80", "{version=1.0, zip=089, at=08:30, ports=8080:80}", ""},
		{"banner-mode: off\npassword: # none\n404: x", "{banner-mode=false, password=, [404]=x}", ""},
		{"enabled: yes\nuse-token: on\nshowPassword: no\nport: 8080 #http", "{enabled=true, use-token=true, showPassword=false, port=8080}", ""},
		{"password: y\ntoken: true\nsecret: yEs\npwd: 'no'\nsalt: 2024-01-01", "{password=y, token=true, secret=yEs, pwd=no, salt=2024-01-01}", ""},
		{"password: a # b\ntoken: a   #b\nsecret: a #the old one\npwd: a #密码\nsalt: a#b", "{password=a, token=a, secret=a, pwd=a, salt=a#b}", ""},
		{"password: ${P} #prod\ntoken: 'a' #b\nsecret: ENC(a) #b\ncheck-token: true #default", "{password=${P}, token=a, secret=ENC(a), check-token=true}", ""},
		{"password: null\ntoken: ~", "{password=, token=}", ""},
		{"a.b: 1\n---\na:\n  b: 2", "{a.b=1}{a.b=2}", ""},
		{"a: &a {x: 1}\nb:\n  <<: *a\n  x: 2", "{a.x=1, b.x=2}", ""},
	}
	var all []sample
	for _, c := range cases {
		all = append(all, sample{"yaml", c.content + "\n"})
	}
	for i, verdict := range readWithJava(t, all) {
		c := cases[i]
		if got := warningCode(all[i].content); verdict.properties != c.properties || got != c.code {
			t.Errorf("%q: Spring reads %+q and the check says %q, want %q and %q", c.content, verdict, got, c.properties, c.code)
		}
	}
}

// TestNumericPasswordsAgreeWithSpring checks that a password gets a warning exactly if Spring changes it.
func TestNumericPasswordsAgreeWithSpring(t *testing.T) {
	const keys = "0001123456789._:+-exb"
	random := rand.New(rand.NewPCG(1, 2))
	var passwords []string
	var all []sample
	for range 5000 {
		password := make([]byte, 1+random.IntN(7))
		for i := range password {
			password[i] = keys[random.IntN(len(keys))]
		}
		passwords = append(passwords, string(password))
		all = append(all, sample{"yaml", "password: " + string(password) + "\n"})
	}
	for i, verdict := range readWithJava(t, all) {
		isKept := verdict.properties == "{password="+passwords[i]+"}"
		if err := syntax.Check("yaml", "", all[i].content); isKept != (err == nil) {
			t.Errorf("%s: Spring reads %+v, and the check says %v", passwords[i], verdict, err)
		}
	}
}

// warningCode returns the code of the warning about a YAML content, or the text of an error.
func warningCode(content string) string {
	err := syntax.Check("yaml", "", content)
	if warning, ok := errors.AsType[*syntax.Warning](err); ok {
		return warning.Reason.Code.Name()
	}
	if err != nil {
		return err.Error()
	}
	return ""
}
