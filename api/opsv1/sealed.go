package opsv1

// ConfigSeal is the body of POST /rollcall/v1/configs/seal. It seals parts of stored contents, in all configurations or none.
// The caller needs the permissions to read, write and open each.
type ConfigSeal struct {
	Configs []ConfigSealTarget `json:"configs"`
}

// ConfigSealTarget says what to seal in one configuration. The defaults are the namespace of the request and DEFAULT_GROUP.
type ConfigSealTarget struct {
	Namespace string `json:"namespace,omitempty"`
	Group     string `json:"group,omitempty"`
	DataID    string `json:"dataId"`
	// Keys are those of YAML or properties, such as db.password. Their values are sealed in all versions.
	Keys []string `json:"keys,omitempty"`
	// Ranges are strings or parts of strings, without quotes. One that is the whole value of a key counts as that key.
	// The others are also sealed in other versions, where they follow the same text.
	Ranges []ContentRange `json:"ranges,omitempty"`
}

// ContentRange is the bytes of a content in UTF-8 from Start up to End, counting from 0.
type ContentRange struct {
	// Version and MD5 identify that content. Only a sealing needs them.
	Version int64  `json:"version,omitempty"`
	MD5     string `json:"md5,omitempty"`
	Start   int    `json:"start"`
	End     int    `json:"end"`
}

// ConfigSealing is the answer of POST /rollcall/v1/configs/seal.
type ConfigSealing struct {
	DryRun  bool           `json:"dryRun,omitempty"`
	Configs []SealedConfig `json:"configs"`
	// Duplicates has up to 200 versions that the caller may read, and that keep one of the values in clear text.
	// TotalDuplicates counts all of them.
	Duplicates      []ConfigDuplicate `json:"duplicates,omitempty"`
	TotalDuplicates int               `json:"totalDuplicates,omitempty"`
	// Remains names the servers whose files may still have the clear text. A dry run leaves it out.
	Remains []ContentRemains `json:"remains,omitempty"`
	// Objections are those of a dry run.
	Objections []Objection `json:"objections,omitempty"`
	// Notices say what the check of the clients' permissions may have missed.
	Notices []Notice `json:"notices,omitempty"`
}

// SealedConfig describes what was sealed in one configuration.
type SealedConfig struct {
	ConfigKey
	// Newest is the number of its newest version before the sealing.
	Newest int64 `json:"newest"`
	// Names has the sealed keys, and texts such as "line 3" for other parts. It is empty if nothing was left to seal.
	Names []string `json:"names,omitempty"`
	// Versions has the numbers of the versions whose text has changed. Each current one is also published again.
	Versions []int64 `json:"versions,omitempty"`
	// Unreadable has the versions that may have an earlier value, because their keys cannot be read.
	Unreadable []int64 `json:"unreadable,omitempty"`
}

// ContentRemains says where a server may still have a content that was erased or sealed.
type ContentRemains struct {
	// Server is the address of a member. A standalone server leaves it out.
	Server string `json:"server,omitempty"`
	// Unpurged says why its log and snapshots may still have the content. The server removes it as soon as it can.
	Unpurged     string  `json:"unpurged,omitempty"`
	UnpurgedCode *Phrase `json:"unpurgedCode,omitempty"`
	// Copies has the automatic backups in its data directory, such as before-format-9. They stay until somebody deletes them.
	Copies []string `json:"copies,omitempty"`
}

// NewValue is the body of POST /rollcall/v1/config/sealed-value, which seals one new value and publishes nothing.
// Without Key and Range, the value is sealed as it is.
type NewValue struct {
	Value string `json:"value"`
	// Key makes the server escape the value for that key of YAML or properties. The key is added if it is absent.
	Key string `json:"key,omitempty"`
	// Range makes the server escape the value for that part of Content, such as a sealed value that it replaces.
	Range *ContentRange `json:"range,omitempty"`
	// Content is the text in which the value will stand, and Type is its format. By default they are those of the current
	// version, if the caller may read it.
	Content string `json:"content,omitempty"`
	Type    string `json:"type,omitempty"`
}

// SealedValue is the answer of POST /rollcall/v1/config/sealed-value.
type SealedValue struct {
	// Text is SEALED(…). For a key, it has the quotes that the value needs. In a dry run it is a stand-in, which only dry runs accept.
	Text string `json:"text"`
	// Content is that of the request, with the value in its place.
	Content string `json:"content,omitempty"`
}

// OpenedConfig is the answer of GET /rollcall/v1/config/opened.
type OpenedConfig struct {
	ConfigKey
	Version int64 `json:"version"`
	// Content is what applications get.
	Content string `json:"content"`
	// Values has the sealed values of the version, in their order.
	Values []OpenedValue `json:"values"`
}

// OpenedValue is a sealed value with the bytes that it holds.
type OpenedValue struct {
	// Sealed is SEALED(…).
	Sealed string `json:"sealed"`
	// Text has the escapes of its place, as applications get it.
	Text string `json:"text"`
	// For is the configuration for which the value was sealed.
	For ConfigKey `json:"for"`
}
