package registry

// Releases up to v0.6.0 had only one entry for each instance, so a new connection always replaced the detached ones.
// The commands in their logs must keep that effect. Newer commands about a connection therefore begin with an extra
// byte, which selects the rules in entries.go and takeover.go. [DecodeCommand] sets [Meta.withoutEntries] if it is
// missing.

// EntriesName is the name in the log of all commands that allow several entries for an instance.
const EntriesName = "with-entries"

// entriesPrefix is the first byte of those commands. No other command begins with it.
const entriesPrefix byte = 5

// concernsEntries reports whether the effect of a command can depend on whether several entries are allowed.
func concernsEntries(c Command) bool {
	switch c := c.(type) {
	case *Register:
		return c.Owner.Kind == OwnerConnection
	case *Deregister:
		return c.Owner.Kind == OwnerConnection
	case *DetachClient:
		return c.Client != "" // earlier releases wrote an empty command in this form
	case *MemberLost:
		return true
	default:
		return false
	}
}
