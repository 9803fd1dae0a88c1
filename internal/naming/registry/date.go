package registry

import "encoding/binary"

// DatedName is the name in the log of all commands with a [Date].
const DatedName = "dated"

// datePrefix is the first byte of those commands. No other command begins with it.
const datePrefix byte = 6

// Date is the time at which a member proposed a command. The ages in the command count back from it, so a command that is
// delayed on its way to the leader does not become newer. Commands of v0.7.0 and earlier have none: their ages count
// back from the time of their entry.
type Date struct {
	// Proposed is in milliseconds on the log's clock; 0 if the command has no date.
	Proposed int64
	// Idle is the time since the last sign of life of the client, in milliseconds. It is known before the proposal.
	Idle int64
}

// SetDate sets the date of a command of the log.
func SetDate(c Command, date Date) { metaOf(c).Date = date }

// IsSet reports whether a command has a date.
func (d Date) IsSet() bool { return d.Proposed != 0 }

// before returns the time that lies age milliseconds before the proposal. at is the time of the entry, which no
// proposal can follow.
func (d Date) before(age, at int64) int64 {
	if !d.IsSet() {
		return at - age
	}
	return min(d.Proposed, at) - age
}

// appendDate appends the date of a command and its [Farewell], if it has a date.
func appendDate(b []byte, c Command) []byte {
	m := metaOf(c)
	if m == nil || !m.Date.IsSet() {
		return b
	}
	var deregisterScope Farewell
	if d, ok := c.(*Deregister); ok {
		deregisterScope = d.Farewell
	}
	b = append(b, datePrefix, byte(deregisterScope.Scope))
	b = binary.AppendVarint(b, m.Date.Proposed)
	b = binary.AppendVarint(b, m.Date.Idle)
	b = binary.AppendUvarint(b, uint64(len(deregisterScope.Entries)))
	for _, hash := range deregisterScope.Entries {
		b = binary.AppendUvarint(b, hash)
	}
	return b
}

// cutDate reads what [appendDate] wrote, and returns the rest of the command.
func cutDate(data []byte) (date Date, deregisterScope Farewell, rest []byte, err error) {
	if len(data) < 2 || data[0] != datePrefix {
		return date, deregisterScope, data, nil
	}
	r := compactReader{data: data, at: 2}
	deregisterScope.Scope = Scope(data[1])
	date.Proposed = r.number()
	date.Idle = r.number()
	for n := r.unsigned(); n > 0 && !r.failed; n-- {
		deregisterScope.Entries = append(deregisterScope.Entries, r.unsigned())
	}
	if r.failed || !date.IsSet() || deregisterScope.Scope > AllEntries {
		return Date{}, Farewell{}, nil, errCompact
	}
	return date, deregisterScope, data[r.at:], nil
}

// ProposedAt returns the time from which the log counts the age of a command. at is the time of its entry.
func ProposedAt(c Command, at int64) int64 { return metaOf(c).Date.before(0, at) }
