package opsv1

// Deleted is the answer of GET /rollcall/v1/deleted.
type Deleted struct {
	// Deleted is true if the server remembers a deletion with this name. Something of that name may exist again. For a
	// configuration it is false while the history has a version, because that shows the deletion.
	Deleted bool `json:"deleted"`
	// Others is false if Deleted is false for every name of the same kind, so that a client need not ask again.
	Others bool `json:"others"`
}
