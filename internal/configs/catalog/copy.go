package catalog

// CopyTo returns the publish of v under another key, with its content, data key and attributes. An
// attribute that v lacks keeps the value that it has there.
func (v *Version) CopyTo(key Key) Change {
	given := func(s string) *string {
		if s == "" {
			return nil
		}
		return &s
	}
	a := v.Attributes()
	return Change{Key: key, Content: v.Content, DataKey: v.DataKey, Patch: Patch{
		Type: given(a.Type), App: given(a.App), Description: given(a.Description), Tags: given(a.Tags),
		Use: given(a.Use), Effect: given(a.Effect), Schema: given(a.Schema), ReleasedOff: given(a.ReleasedOff),
	}}
}
