package start

import "time"

// Disk describes the data directory.
type Disk struct {
	HasData bool
	// Line is the ID of the line to which the data belongs.
	Line string
	// Noted is the highest number that the backups of this data can have in the location. It is valid if
	// IsNoted is true.
	Noted   int64
	IsNoted bool
}

// Survey describes the location of backups.
type Survey struct {
	// Unreadable says why the location cannot be read. It is empty if Newest is complete.
	Unreadable string
	// Newest has the newest backup of each line.
	Newest []Backup
}

// Backup describes the newest backup of a line. Its zero values mean "unknown".
type Backup struct {
	Line      string    `json:"line"`
	Number    int64     `json:"number"`
	Time      time.Time `json:"time,omitzero"`
	Host      string    `json:"host,omitempty"`
	Site      string    `json:"site,omitempty"`
	Configs   int       `json:"configs,omitempty"`
	Encrypted bool      `json:"encrypted,omitempty"`
	// Outdates has the earlier lines of the same data that this line has replaced at a confirmation.
	Outdates []string `json:"outdates,omitempty"`
	// Continues is the line from which this line was restored, unless that line has got a backup since then.
	Continues string `json:"continues,omitempty"`
	// Origin is when the backup was made with whose restore this line began.
	Origin time.Time `json:"-"`
	// AsRestored is true if nothing was changed between that restore and the backup, and no line continues this one.
	AsRestored bool `json:"-"`
	// Superseded is true if another line continues or replaces this one.
	Superseded bool `json:"superseded,omitempty"`
	// Clustered is true if a member of a cluster wrote the backup.
	Clustered bool `json:"clustered,omitempty"`
	// Untouched is true if nothing was changed between the first start of a server and the backup.
	Untouched bool `json:"untouched,omitempty"`
	// Unnoted is true for a backup of v0.3.0, which did not note numbers with the data.
	Unnoted bool `json:"unnoted,omitempty"`
	// Damaged is true if a file of the backup is missing or differs from what was written.
	Damaged bool `json:"damaged,omitempty"`
	// KeyFault says why the private key of the server does not decrypt the backup.
	KeyFault string `json:"keyFault,omitempty"`
}

// Peers describes the other members.
type Peers struct {
	// Running is true if the leader of a running cluster vouches for the data.
	Running bool
	// Objection is why another founder of a new cluster waits.
	Objection string
}

// Settings are the settings that matter for a start.
type Settings struct {
	// Restore is true if the setting restore names a backup.
	Restore        bool
	RestoreIfEmpty bool
	// StartEmpty has the IDs of the lines whose backups do not count.
	StartEmpty []string
	Site       string
	// Follows is true if the site follows a primary site.
	Follows bool
	// Clustered is true for a member of a cluster. Joins is true if it has a join list, and Expect is the
	// value of bootstrap-expect.
	Clustered bool
	Joins     bool
	Expect    int
	// IsScaled is true if a platform, such as Kubernetes, sets bootstrap-expect for each start. Scaling changes the
	// value for the next start without restarting this server.
	IsScaled bool
}

// onlyJoins reports whether a server never starts a cluster.
func (s Settings) onlyJoins() bool { return s.Joins && s.Expect <= 1 }
