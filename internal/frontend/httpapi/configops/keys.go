package configops

import (
	"cmp"
	"errors"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/keyedit"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// keys answers GET /config/keys.
func (a *API) keys(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	number := p.version("version")
	name := p.sent("key")
	if name != nil && *name == "" {
		p.fail("key has no value")
	}
	c, err := a.find(x, p)
	if err != nil {
		return nil, err
	}
	v, err := selected(c, number, p.text("gray"))
	if err == nil {
		v, err = a.withKeys(x, c, v.Number)
	}
	if err != nil {
		return nil, err
	}
	answer := opsv1.ContentKeys{ConfigKey: opsv1.ConfigKey(c.Key), Version: v.Number, Keys: []opsv1.ContentKey{}}
	content := contentOf(c.Key, v)
	switch isEncrypted := c.Key.IsCipher() || v.DataKey != ""; {
	case name != nil: // a missing value is an error
	case !syntax.HasKeys(content.Type, content.DataID):
		answer.OtherFormat = true
		return answer, nil
	case isEncrypted:
		answer.Unreadable = "the content is encrypted"
		return answer, nil
	}
	audited.Disclose(x, c.Key, v) // in properties, any stray line is the name of a key
	var size int64
	err = budget.Compute(x.Context(), syntax.KeysCost(content.Type, content.DataID, content.Text), func() error {
		switch file, err := content.Read(); {
		case err == nil:
			size = fillKeys(&answer, file)
			return fillValue(&answer, file, name)
		case name != nil:
			return opswire.NewRefusal(422, err)
		default:
			answer.Unreadable = err.Error()
			return nil
		}
	})
	if err != nil {
		return nil, err
	}
	if answer.Value != nil {
		size += budget.JSONSize(*answer.Value)
	}
	return answer, reserveAnswer(x, size)
}

// withKeys returns the version whose content the clients got with the version that has a number.
func (a *API) withKeys(x *httpd.Exchange, c *catalog.Config, number int64) (*catalog.Version, error) {
	v, err := numbered(c, number)
	if err != nil {
		return nil, err
	}
	v = cmp.Or(successorOf(c, v), v)
	if err := c.Key.CheckKept(v); err != nil {
		return nil, err
	}
	if v.Op == catalog.Deleted {
		return nil, a.notFound(x, c.Key)
	}
	return v, nil
}

func contentOf(key catalog.Key, v *catalog.Version) keyedit.Content {
	return keyedit.Content{DataID: key.DataID, Type: v.Attributes().Type, DataKey: v.DataKey, Text: v.Content}
}

func wireContentKey(key syntax.Key) opsv1.ContentKey {
	return opsv1.ContentKey{Name: key.Name, ID: syntax.KeyID(key.Name), StrictID: syntax.StrictID(key.Name), Line: key.Line}
}

// fillKeys sets Keys, and returns about their length in the answer.
func fillKeys(answer *opsv1.ContentKeys, file *syntax.File) (size int64) {
	const fixedBytes = 112 // names of members, the line, and the struct that is encoded
	for _, key := range file.Keys() {
		wire := wireContentKey(key)
		answer.Keys = append(answer.Keys, wire)
		size += fixedBytes + budget.JSONSize(wire.Name, wire.ID, wire.StrictID)
	}
	return size
}

// fillValue sets Key, Value and List, unless name is nil.
func fillValue(answer *opsv1.ContentKeys, file *syntax.File, name *string) error {
	if name == nil {
		return nil
	}
	v, err := file.Get(*name)
	switch {
	case errors.Is(err, syntax.ErrAbsent):
		return opswire.NewRefusal(404, err)
	case err != nil:
		return opswire.NewRefusal(422, err)
	}
	answer.Key, answer.Value, answer.List = new(wireContentKey(v.Key)), &v.Text, v.List
	return nil
}
