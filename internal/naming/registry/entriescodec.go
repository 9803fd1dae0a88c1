package registry

import "strings"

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
		return !IsBarrier(c)
	case *MemberLost:
		return true
	default:
		return false
	}
}

// appendPrefix appends what precedes the encoding of a command.
func appendPrefix(b []byte, c Command) []byte {
	if concernsEntries(c) {
		return append(b, entriesPrefix)
	}
	return b
}

// WithoutEntries returns an encoded command in the form of v0.6.0, and with its effect. A registration must have
// one entry. Remove in v0.9.0.
func WithoutEntries(data []byte) []byte {
	if CommandName(data) == EntriesName {
		return data[1:]
	}
	return data
}

// CloneEntries returns a copy of the instance that shares no memory with it. It serves members of v0.6.0. Remove in v0.9.0.
func (i *Instance) CloneEntries() Instance {
	var entries []Instance
	for original := range i.Entries() {
		entry := *original
		entry.IP = strings.Clone(entry.IP)
		entry.Cluster = strings.Clone(entry.Cluster)
		entry.App = strings.Clone(entry.App)
		entry.Metadata = Metadata(strings.Clone(string(entry.Metadata)))
		entry.Rare = rareOf(strings.Clone(entry.OwnID()), entry.Metadata, nil)
		entry.Healthy = i.Healthy
		entries = append(entries, entry)
	}
	return instanceOf(entries)
}
