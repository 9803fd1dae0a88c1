package history

import "github.com/rollcall-registry/rollcall/internal/naming/registry"

// Record is one entry of the history.
type Record struct {
	// Seq numbers the records in order. It increases across restarts and skips a range
	// after a crash.
	Seq uint64
	// Event is what happened. Its field At has only the wall time, because the lease clock
	// restarts with the server. All texts of an event share one allocation, so callers that
	// keep single texts should copy them.
	//
	// Instance is complete, except in records of removals and health changes. These have
	// only its key, Ephemeral, Healthy and, since data format 6, the metadata [registry.ApplicationKey].
	// Subscriber has only its key and protocol. Took has a precision of a microsecond.
	Event registry.Event
	// Count is the number of missing records before Seq that a record of kind [Lost] stands
	// for; otherwise 0.
	Count uint64
	// Config is set if [IsAboutConfig] holds for the kind.
	Config ConfigVersion
	Repeat Repeat
}

// The kinds of records about the history itself.
const (
	// Started: the history was opened. Detail says how it was closed.
	Started registry.EventKind = "history started"
	// Stopped: the history was closed properly; all records before this one are on disk.
	Stopped registry.EventKind = "history stopped"
	// Lost: Count records are missing because the disk could not keep up.
	Lost registry.EventKind = "history lost"
)

// The member names of records on disk. They are part of the file format: the meaning of a
// name never changes. Members with a zero value are omitted, except the sequence number,
// time and kind.
const (
	fieldSeq  = "q" // sequence number
	fieldTime = "t" // wall time, milliseconds since the Unix epoch
	fieldKind = "k" // kind of event

	fieldNamespace = "ns" // service key
	fieldGroup     = "g"
	fieldService   = "s"

	fieldCluster   = "c" // instance key
	fieldIP        = "ip"
	fieldPort      = "p"
	fieldEphemeral = "e" // 1 or 0, present in every record with an instance
	fieldHealthy   = "h" // flags are 1 or absent

	fieldWeight    = "w" // the rest of an instance, in records that carry it whole
	fieldEnabled   = "en"
	fieldMarked    = "mk"
	fieldHideID    = "hid"
	fieldSerial    = "sn"
	fieldOwnID     = "oi" // the ID that the client chose
	fieldUncluster = "uc" // 1 or 2: how the client wrote that it names no cluster
	fieldApp       = "app"
	fieldMetadata  = "md" // object of strings, keys sorted, no blanks

	fieldBase = "b" // what the owner registered: 1 for the same as above, or an object of those
	// of fieldWeight, fieldEnabled, fieldApp and fieldMetadata that an override may change

	// fieldWholeBase replaces fieldBase if the instance has several entries. It is an instance as in snapshots.
	fieldWholeBase = "bw"

	fieldOwner       = "o" // http, connection or durable, present with an instance
	fieldClient      = "cl"
	fieldFingerprint = "fp" // of a connection, in records that carry the instance whole
	fieldRevision    = "rv"

	fieldCause       = "ck" // cause
	fieldAPI         = "a"
	fieldOp          = "op"
	fieldFrom        = "f"
	fieldActor       = "by"
	fieldAccessKey   = "ak"
	fieldCauseDetail = "cd"
	fieldCauseCode   = "cc"

	fieldSubscriber         = "su" // address and port, present in every record with a subscriber
	fieldSubscriberProtocol = "sp"
	fieldSubscriberClient   = "sc"
	fieldSubscriberAgent    = "sa"
	fieldSubscriberClusters = "sl"
	fieldTook               = "tk" // microseconds

	fieldConfigNamespace = "cn" // version of a configuration
	fieldConfigGroup     = "cg"
	fieldConfigID        = "ci"
	fieldConfigVersion   = "cv"
	fieldConfigChange    = "cx"
	fieldConfigGray      = "cy"
	fieldConfigCopyOf    = "co"
	fieldConfigUnlisted  = "cu"

	fieldDetail      = "x" // detail of the event
	fieldDetailCode  = "xc"
	fieldCount       = "n"  // missing records
	fieldRepeats     = "rn" // see [Repeat]
	fieldRepeatOf    = "ro"
	fieldFirstRepeat = "rf"
	fieldLastRepeat  = "rl"
	fieldProblem     = "pr" // an object, and the last member before the checksum
	// "z" is the checksum; see line.go.
)

// keyOnly reports whether records of this kind have only the key, the state and the application of the
// instance. Replay needs no more, and these records are the most frequent ones during
// outages.
func keyOnly(kind registry.EventKind) bool {
	switch kind {
	case registry.InstanceRemoved, registry.InstanceHealthy, registry.InstanceUnhealthy:
		return true
	default:
		return false
	}
}
