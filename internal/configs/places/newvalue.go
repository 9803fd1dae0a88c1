package places

import (
	"cmp"

	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

// Draft is a content that gets a new sealed value. Its methods need about [syntax.KeysCost], three times over.
type Draft struct {
	Type, DataID, Content string
	// Seal returns the sealed value for a text, which has the escapes of its place.
	Seal func(text string) (string, error)
}

// SetKey returns the content with a sealed value for a key, which it adds if necessary, and that value with its quotes.
func (d Draft) SetKey(name, value string) (content, written string, err error) {
	file, err := syntax.ReadKeys(d.Type, d.DataID, d.Content)
	if err != nil {
		return "", "", err
	}
	if file, err = file.Add(name, value); err != nil {
		return "", "", err
	}
	if file, written, err = file.Seal(name, d.Seal); err != nil {
		return "", "", err
	}
	return file.Content(), written, nil
}

// Replace is like [Draft.SetKey] for a part of the content, in any format. If that is the whole value of a key, it may also change the quotes.
func (d Draft) Replace(part sealed.Span, value string) (content, written string, err error) {
	file, _ := syntax.ReadKeys(d.Type, d.DataID, d.Content) // other contents have no keys
	file = cmp.Or(file, &syntax.File{})
	if name, whole, found := file.KeyAround(part); found && whole == part {
		if _, err := file.Set(name, value); err == nil { // it refuses a repeated key, for example
			return d.SetKey(name, value)
		}
	}
	text, err := syntax.Escape(d.Type, d.DataID, d.Content, part, value)
	if err != nil {
		return "", "", err
	}
	if written, err = d.Seal(text); err != nil {
		return "", "", err
	}
	return d.Content[:part.Start] + written + d.Content[part.End:], written, nil
}
