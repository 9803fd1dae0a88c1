package opsv1

// RenderReport is the body of POST /rollcall/v1/renders, with which `rollcall render` tells the state of its file. The server opens a
// problem if the file is out of date, or if the reports stop without a last one.
type RenderReport struct {
	// File, Host and Address identify the command: the absolute path of its file, and the name and the IP address of its machine.
	File    string `json:"file"`
	Host    string `json:"host,omitempty"`
	Address string `json:"address"`
	// Run is new at each start of the command.
	Run string `json:"run"`
	// Exit is set in the last report of a run: stopped after a signal, or failed after an error.
	Exit string `json:"exit,omitempty"`
	// Polls is true if the command uses HTTP, so that it acknowledges no list.
	Polls bool `json:"polls,omitempty"`
	// Services and Configs are what the file is made of.
	Services []Service   `json:"services,omitempty"`
	Configs  []ConfigKey `json:"configs,omitempty"`
	// Stale is set while the file does not get a change. Held is set while it keeps the last list of a service without instances.
	Stale *RenderFault `json:"stale,omitempty"`
	Held  *RenderFault `json:"held,omitempty"`
}

// The values of [RenderReport.Exit].
const (
	RenderStopped = "stopped"
	RenderFailed  = "failed"
)

// RenderFault says why a file is out of date. It has no text, because the output of a check can quote secrets.
type RenderFault struct {
	// Cause is refused if the template, the check or the reload fails, unreadable if the command cannot read from the server,
	// and empty if a service has no instance.
	Cause string `json:"cause"`
	// For is how long the file has been out of date, in milliseconds.
	For int64 `json:"for"`
	// Service or Config is what the file lacks, if that is known. MD5 is the checksum of the refused content.
	Service *Service   `json:"service,omitempty"`
	Config  *ConfigKey `json:"config,omitempty"`
	MD5     string     `json:"md5,omitempty"`
}

// The values of [RenderFault.Cause].
const (
	RenderRefused    = "refused"
	RenderUnreadable = "unreadable"
	RenderEmpty      = "empty"
)
