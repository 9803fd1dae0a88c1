package configops

import (
	"cmp"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	defaultGroup = "DEFAULT_GROUP"
	defaultPage  = 100
)

func keyOf(p *httpd.Params) catalog.Key {
	return catalog.Key{Namespace: p.Optional("namespace", ""), Group: p.Optional("group", defaultGroup), DataID: p.Optional("dataId", "")}.Canonical()
}

// params reads parameters, and keeps the first error.
type params struct {
	*httpd.Params
	err error
}

func paramsOf(x *httpd.Exchange) *params { return &params{Params: x.Params()} }

func (p *params) fail(format string, args ...any) {
	if p.err == nil {
		p.err = refuse(400, format, args...)
	}
}

func (p *params) text(name string) string { return p.Optional(name, "") }

// code returns nil for a parameter that is missing.
func (p *params) code(name string) *opsv1.Phrase {
	text := p.text(name)
	code := phrase.Decode[opsv1.Phrase](phrase.Code(text))
	if code == nil && text != "" {
		p.fail("%s: %.64q is not the JSON of a phrase", name, text)
	}
	return code
}

// sent returns nil for a parameter that is missing, but not for an empty one.
func (p *params) sent(name string) *string {
	if value, sent := p.Get(name); sent {
		return &value
	}
	return nil
}

func (p *params) key() catalog.Key {
	key := keyOf(p.Params)
	p.err = cmp.Or(p.err, configs.CheckKey(key))
	return key
}

// scope returns the namespace of a list, or "" for all namespaces.
func (p *params) scope() string {
	if namespace := keyOf(p.Params).Namespace; namespace != "*" {
		return namespace
	}
	return ""
}

func (p *params) list(name string) []string {
	return strings.FieldsFunc(p.text(name), func(r rune) bool { return r == ',' })
}

// check keeps err, which may be nil, as a refusal of the request.
func (p *params) check(err error) {
	if err != nil && p.err == nil {
		p.err = opswire.NewRefusal(400, err)
	}
}

func (p *params) boolean(name string) bool {
	b, err := opswire.Boolean(p.Params, name)
	p.check(err)
	return b
}

// number returns a whole number from 0 to most, or 0 if the parameter is missing.
func (p *params) number(name string, most int64) int64 {
	n, err := opswire.Number(p.Params, name, most)
	p.check(err)
	return n
}

func (p *params) version(name string) int64 { return p.number(name, 1<<53) }

// checkSafeguards keeps the error of [opswire.CheckSafeguards].
func (p *params) checkSafeguards(safeguards ...string) {
	p.err = cmp.Or(p.err, opswire.CheckSafeguards(p.Params, safeguards...))
}

func (p *params) ifVersion() *int64 {
	if p.text("ifVersion") == "" {
		return nil
	}
	return new(p.version("ifVersion"))
}

func (p *params) limit() int {
	n, err := opswire.Limit(p.Params, defaultPage)
	p.check(err)
	return n
}

func (p *params) offset() int {
	n, err := opswire.Offset(p.Params)
	p.check(err)
	return n
}
