package opsv1

// ConfigRollback is the answer of POST /rollcall/v1/configs/rollback. Times are in milliseconds since 1970.
type ConfigRollback struct {
	ConfigOutcomes
	// To is the time whose state has come back.
	To int64 `json:"to"`
	// Before is a time just before this rollback. A rollback to that time undoes this one.
	Before int64 `json:"before"`
	// Frameworks lists changed configurations that stay as they are, because frameworks write them.
	Frameworks []ConfigKey `json:"frameworks,omitempty"`
	// Unknown lists changed configurations that stay as they are, because their history does not reach
	// back so far.
	Unknown []ConfigKey `json:"unknown,omitempty"`
	// Erased lists the configurations of Unknown whose former content was erased.
	Erased []ConfigKey `json:"erased,omitempty"`
	// RemovedMCPServers names the MCP servers that the rollback removes. It has a server's ID instead if the
	// caller may not read the name.
	RemovedMCPServers []string `json:"removedMcpServers,omitempty"`
	// Danger is the text of the first objection: the rollback deletes all configurations of the namespace, or some that
	// clients listen to. A dry run lists these objections without accept.
	Danger     string  `json:"danger,omitempty"`
	DangerCode *Phrase `json:"dangerCode,omitempty"`
	// Earlier is set if To lies within a rollout, so that one of its steps comes back for a part of the clients.
	// It is a time just before the first step.
	Earlier int64 `json:"earlier,omitempty"`
	// Horizon is set if it is unknown whether the rollback is complete. Configurations that were deleted between To and Horizon may
	// have left the history, and are then neither restored nor listed.
	Horizon int64 `json:"horizon,omitempty"`
}
