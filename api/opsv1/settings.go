package opsv1

// Settings is the answer of GET /rollcall/v1/settings. POST /rollcall/v1/settings/apply answers with the
// settings that it has changed, and their former values in InForce.
type Settings struct {
	// Recorded is false until the leader of a new cluster has stored the first values.
	Recorded bool      `json:"recorded"`
	Settings []Setting `json:"settings"`
	// Recipients has the public keys of backup-recipient: those in force, or else the member's own. It is set only in the answer of a GET.
	Recipients []string `json:"recipients,omitempty"`
	// Doubt describes an open question about the data or its backups, which a confirmation ends. It is set
	// only in the answer of a POST.
	Doubt string `json:"doubt,omitempty"`
	// BackupID is the ID under which backups go on, if the request has ended that doubt.
	BackupID string `json:"backupId,omitempty"`
	// Objections has all objections in a dry run, and otherwise those that the request has accepted.
	Objections []Objection `json:"objections,omitempty"`
}

// Setting is a setting for the tasks of the leader. Its values are texts for people.
type Setting struct {
	Name string `json:"name"`
	// InForce is the value that leaders act on, and Own the value with which a member was started.
	InForce string `json:"inForce"`
	Own     string `json:"own"`
	Differs bool   `json:"differs,omitempty"`
}
