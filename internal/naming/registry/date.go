package registry

import "encoding/binary"

// DatedName is the name in the log of all commands with a [Date].
const DatedName = "dated"

// datePrefix is the first byte of an encoded command with a [Date]. No other command begins with it.
const datePrefix byte = 6

// Date is the timestamp of a proposal. The ages in a command count back from it, so a command that is delayed on its
// way to the leader does not become newer.
//
// For example, a client deregisters at second 1, and its member proposes the command at second 3 with an age of 2 s.
// The request counts for second 1, even if the command reaches the leader at second 9.
//
// Commands of v0.7.0 and earlier have no date. Their ages count back from the time of their log entry.
type Date struct {
	// Proposed is the time of the proposal, in milliseconds on the log clock. It is 0 if the command has no date.
	Proposed int64
	// Idle is the time from the client's last sign of life to the proposal, in milliseconds. It may be set before
	// Proposed is.
	Idle int64
}

// SetDate sets the date of a command of the log.
func SetDate(c Command, date Date) { metaOf(c).Date = date }

// IsSet reports whether a command has a date.
func (d Date) IsSet() bool { return d.Proposed != 0 }

// before returns the time that lies age milliseconds before the proposal. at is the time of the log entry. It is used
// as the time of the proposal if there is no date, or if the date is later, because a proposal cannot follow its own
// entry.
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

// ProposedAt returns the time from which the log counts the age of a command. at is the time of its log entry.
func ProposedAt(c Command, at int64) int64 { return metaOf(c).Date.before(0, at) }
