package opsv1

// Wait describes an awaited instance: its gRPC connection has ended, and it stays listed so that its client can reconnect.
// It is unknown whether the instance still runs.
type Wait struct {
	// Since is when the connection ended.
	Since int64 `json:"since"`
	// LeavesIn is the time until the removal, in milliseconds. It stands still while the servers keep clients from returning.
	LeavesIn int64 `json:"leavesIn"`
	// Cause is server-lost, redirect, stall, after-fault, mirror, trusted-proxy or proxy. It is empty if it is not known.
	Cause string `json:"cause,omitempty"`
	// Reason describes the cause.
	Reason     string  `json:"reason"`
	ReasonCode *Phrase `json:"reasonCode,omitempty"`
}

// AwaitedClient is a client that has fetched a version, and is expected to reconnect.
type AwaitedClient struct {
	Address string `json:"address"`
	App     string `json:"app,omitempty"`
	// Since is when its connection ended.
	Since int64 `json:"since"`
}

// InterruptedInstance is an instance that is awaited, or has returned during a restart. Its address is empty if the user
// may not read its service.
type InterruptedInstance struct {
	ClientInstance
	// Awaited is true until its client returns. BackMillis is the time since then.
	Awaited    bool  `json:"awaited,omitempty"`
	BackMillis int64 `json:"backMillis,omitempty"`
}
