package registry

// Releases up to v0.6.0 knew no entries, so a new connection always replaced the detached ones. Their commands
// must keep that effect. A command about a connection that follows the rules of entries begins with one more byte.

// EntriesName is the name in the log of all commands that follow the rules of entries.
const EntriesName = "with-entries"

// entriesPrefix is the first byte of those commands. No other command begins with it.
const entriesPrefix byte = 5

// concernsEntries reports whether the rules of entries can change the effect of a command.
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
