package opsv1

// SilenceScope selects problems. An empty field selects all, and * in a field matches any text.
type SilenceScope struct {
	// Namespace is the ID of a namespace. The problems of the server are selected only if Namespace, Group
	// and Application are empty.
	Namespace   string `json:"namespace,omitempty"`
	Group       string `json:"group,omitempty"`
	Application string `json:"application,omitempty"`
	// Host selects the problems whose lost instances were all at this address, and those of a member there.
	Host string `json:"host,omitempty"`
	Kind string `json:"kind,omitempty"`
	// Problem is the incident of a problem, or its ID if it has none. If it is set, the silence covers only that problem, and only
	// until it gets more severe.
	Problem string `json:"problem,omitempty"`
}

// Silence keeps problems from being sent. It is the answer of POST /rollcall/v1/silences.
type Silence struct {
	ID int64 `json:"id"`
	SilenceScope
	// Created and Until are in milliseconds. Until is missing for a daily silence without an end.
	Created int64 `json:"created"`
	Until   int64 `json:"until,omitempty"`
	// Daily is a time of each day, such as 22:00-06:00, in Zone, such as Asia/Shanghai or +08:00. Both are
	// missing for a silence that lasts all day.
	Daily  string `json:"daily,omitempty"`
	Zone   string `json:"zone,omitempty"`
	By     string `json:"by,omitempty"`
	Reason string `json:"reason"`
	// Active is false outside the daily time. Covers counts the open problems that the silence selects.
	Active bool `json:"active"`
	Covers int  `json:"covers"`
	// MayEnd is true if the user may end the silence.
	MayEnd bool `json:"mayEnd"`
}

// Silences is the answer of GET /rollcall/v1/silences. It has those that the user may see, oldest first.
type Silences struct {
	Time     int64     `json:"time"`
	Silences []Silence `json:"silences"`
}

// ProblemSilence says why a problem is not sent.
type ProblemSilence struct {
	// ID is that of the [Silence]. It is missing if the server is quiet about the restart of a member.
	ID int64 `json:"id,omitempty"`
	// Until is when the problem will be sent if it is still open, in milliseconds.
	Until int64 `json:"until"`
	// Ended is true if the silence is over. The problem is recovering, and is sent before Until only if it gets worse.
	Ended         bool   `json:"ended,omitempty"`
	By            string `json:"by,omitempty"`
	Reason        string `json:"reason"`
	ChineseReason string `json:"zhReason"`
}

// Resolved is the answer of POST /rollcall/v1/problems/resolve.
type Resolved struct {
	// Problems has the IDs of the problems that end.
	Problems []string `json:"problems"`
	// Applications have their present size as their usual size from now on.
	Applications []string `json:"applications,omitempty"`
	// Versions are no longer suspected.
	Versions []ProblemConfig `json:"versions,omitempty"`
}
