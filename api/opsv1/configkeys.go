package opsv1

// ContentKeys is the answer of GET /rollcall/v1/config/keys. It has the keys inside a YAML or properties
// configuration, and the value of the one that the request names.
type ContentKeys struct {
	ConfigKey
	Version int64 `json:"version"`
	// Keys are in the order of the content. A list is one key.
	Keys []ContentKey `json:"keys"`
	// OtherFormat is set if the content is neither YAML nor properties.
	OtherFormat bool `json:"otherFormat,omitempty"`
	// Unreadable says why the keys of YAML or properties are unknown, for example because of a syntax error.
	Unreadable string `json:"unreadable,omitempty"`
	// Key is the requested key, as the content spells it.
	Key *ContentKey `json:"key,omitempty"`
	// Value is the value of Key, without quotes and escapes. For a list, it has the items in the format of the content.
	Value *string `json:"value,omitempty"`
	// List is set if Key is a list.
	List bool `json:"list,omitempty"`
}

// ContentKey is a key inside a configuration.
type ContentKey struct {
	// Name is a dotted path, as the content spells it.
	Name string `json:"name"`
	// ID is the same for all spellings of a key, such as max-size and maxSize.
	ID string `json:"id"`
	// StrictID is like ID, but keeps the spelling of the last part. A comparison takes keys with the same StrictID for one key.
	StrictID string `json:"strictId"`
	Line     int    `json:"line"`
}

// ContentEdits is the body of POST /rollcall/v1/config/keys. The edits become one version, all or none.
//
// If somebody else publishes meanwhile, the server edits the newer version, for 10 s, or for up to a minute if its attempts are slow.
// It answers 409 instead if one of the named keys has changed, or if the request has ifVersion.
// Status 422 means that an edit is not possible.
type ContentEdits struct {
	// Edits has up to 200 edits of different keys, which are made in this order.
	Edits []ContentEdit `json:"edits"`
	// From is the source of the copies.
	From *ContentSource `json:"from,omitempty"`
}

// ContentEdit changes one key of a YAML or properties configuration.
type ContentEdit struct {
	// Op is "set" for an existing key, "add" for a key that may be absent, "delete", or "copy" for a key of the source that
	// is absent or has the same value. Running Spring applications may keep a deleted value until they restart.
	Op string `json:"op"`
	// Key is a dotted path, such as pool.size. "set" also accepts an existing value in a list, such as routes[1].uri.
	Key string `json:"key"`
	// Value is the text for "set" and "add". The server adds the quotes or escapes that Spring needs.
	Value *string `json:"value,omitempty"`
	// Seal stores the value as SEALED(…), which only applications with the permission secret/ get opened.
	Seal bool `json:"seal,omitempty"`
}

// ContentSource is the configuration from which keys are copied. Omitted parts of its name default to those of the target.
type ContentSource struct {
	Namespace string `json:"namespace,omitempty"`
	Group     string `json:"group,omitempty"`
	DataID    string `json:"dataId,omitempty"`
	// Version is the current normal version by default.
	Version int64 `json:"version,omitempty"`
}
