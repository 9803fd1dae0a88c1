package opsv1

// ConfigErased is the change of a history entry that records an erasure.
const ConfigErased = "erased"

// ConfigErasure is the answer of POST /rollcall/v1/config/erase.
type ConfigErasure struct {
	ConfigKey
	DryRun bool `json:"dryRun,omitempty"`
	// Versions has the named versions as they were before the call, oldest first and without their MD5.
	Versions []ConfigVersion `json:"versions"`
	// Duplicates has up to 200 other versions, of any configuration, that have one of the contents and keep it.
	// TotalDuplicates counts all of them.
	Duplicates      []ConfigDuplicate `json:"duplicates,omitempty"`
	TotalDuplicates int               `json:"totalDuplicates,omitempty"`
	// Remains names the servers whose files may still have the contents. A dry run leaves it out.
	Remains []ContentRemains `json:"remains,omitempty"`
	// Sites names the primary if this site is a follower. It keeps its copies, possibly under other version numbers.
	// Followers repeat the erasures of their primary.
	Sites []string `json:"sites,omitempty"`
}

// ConfigDuplicate is a version that has the same content as an erased one.
type ConfigDuplicate struct {
	ConfigKey
	Version int64 `json:"version"`
	// Live is set if clients get this version now.
	Live bool `json:"live,omitempty"`
}
