package budget

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// scope says whose transfers a [share] limits.
type scope uint8

const (
	everybody scope = iota
	oneAddress
	allStrangers
	oneStranger // the strangers at one address
	scopeCount
)

// sixteenths has the size of the share of each scope, in sixteenths of the limit of its kind.
var sixteenths = [scopeCount]int64{everybody: 16, oneAddress: 12, allStrangers: 2, oneStranger: 1}

// share is the part of one kind of memory that some clients may have together.
type share struct {
	kind    Kind
	scope   scope
	address netip.Addr
}

// sharedPart is a part as it counts in a share.
type sharedPart struct {
	share share
	part  part
}

// shareOf returns the share of a scope against which t counts. ok is false if there is none.
func (t *Transfer) shareOf(of scope) (s share, ok bool) {
	s = share{kind: t.kind, scope: of}
	if of == oneAddress || of == oneStranger {
		s.address = t.client.Address
	}
	return s, of < allStrangers || t.stranger
}

// growth has the bytes by which a change has raised each share of a transfer.
type growth [scopeCount]int64

// charge adds the memory of t to its shares if sign is 1, and removes it if sign is -1. The caller holds
// b.mu, as for all functions of this file.
func (b *Budget) charge(t *Transfer, sign int) (added growth) {
	for of := range scopeCount {
		s, ok := t.shareOf(of)
		if !ok {
			break
		}
		size := t.own
		for _, p := range t.parts {
			if adjust(b.partUsers, sharedPart{s, p}, sign) {
				size += p.size
			}
		}
		added[of] = int64(sign) * size
		adjust(b.shares, s, added[of])
	}
	b.pools[t.kind].used += added[everybody]
	b.total += added[everybody]
	return added
}

// adjust changes a count, and reports whether the count was 0 or is 0 now.
func adjust[K comparable, N int | int64](counts map[K]N, key K, by N) bool {
	before := counts[key]
	if before+by == 0 {
		delete(counts, key)
		return true
	}
	counts[key] = before + by
	return before == 0
}

// set replaces the memory of t without a check.
func (b *Budget) set(t *Transfer, own int64, parts []part) growth {
	removed := b.charge(t, -1)
	t.own = own
	t.parts = parts
	added := b.charge(t, 1)
	for of := range added {
		added[of] += removed[of]
	}
	if transfers := b.pools[t.kind].transfers; t.size() > 0 {
		transfers[t] = struct{}{}
	} else {
		delete(transfers, t)
	}
	return added
}

// end removes the memory of t for good.
func (b *Budget) end(t *Transfer) {
	b.set(t, 0, nil)
	t.ended = true
	t.client.Disconnect = nil // b.stalled must not keep the connection in memory
}

// change replaces the memory of t, or refuses.
func (b *Budget) change(t *Transfer, own int64, parts []part) error {
	if t.ended {
		return unavailable(phrase.New("busy", "the server is short of memory, and cancelled this transfer because the client was too slow",
			"服务端繁忙或正在停止，请稍后重试。"))
	}
	exceeded, ok := b.try(t, own, parts, fullShare)
	if ok {
		return nil
	}
	err := b.refuse(t.kind, (&Transfer{own: own, parts: parts}).size())
	switch exceeded {
	case oneAddress:
		return unavailable(phrase.New("busy", "%v. The client %s has reached its memory quota",
			"服务端繁忙或正在停止，请稍后重试。", err, t.client.Address))
	case allStrangers, oneStranger:
		return unavailable(phrase.New("busy",
			"%v. Requests get only a small memory quota until they are authenticated. Send the credentials in a header or in the query, not in the body",
			"服务端繁忙或正在停止，请稍后重试。", err))
	default:
		return err
	}
}

// fullShare is the percentage of a share that a transfer may fill, unless it is a push that waits.
const fullShare = 100

// try replaces the memory of t if it then fills at most a percentage of each of its shares. Otherwise it
// returns the scope that has no room.
func (b *Budget) try(t *Transfer, own int64, parts []part, percent int64) (exceeded scope, ok bool) {
	oldOwn := t.own
	oldParts := t.parts
	exceeded, ok = b.makeRoom(t, b.set(t, own, parts), percent)
	if !ok {
		b.set(t, oldOwn, oldParts)
	}
	b.notePeak()
	return exceeded, ok
}

// makeRoom disconnects stalled clients until the shares of t, which has grown, are within a percentage
// of their sizes. If that fails, it returns the scope that has no room.
func (b *Budget) makeRoom(t *Transfer, added growth, percent int64) (exceeded scope, ok bool) {
	// The narrowest share comes first, so that a client that is refused anyway disconnects no others.
	for of := range slices.Backward(added[:]) {
		s, _ := t.shareOf(scope(of))
		for added[of] > 0 && b.exceeds(t, s, percent) {
			if !b.disconnectOne(t, func(other *Transfer) bool { return other.countsIn(s) }) {
				return s.scope, false
			}
		}
	}
	// Buffers have a limit that fits the process, so that large requests cannot stop small ones.
	for t.kind != Buffers && added[everybody] > 0 && b.total > b.room {
		if t.size() > b.room || !b.disconnectOne(t, anyTransfer) {
			return everybody, false
		}
	}
	return everybody, true
}

func anyTransfer(*Transfer) bool { return true }

func (t *Transfer) countsIn(s share) bool {
	own, ok := t.shareOf(s.scope)
	return ok && own == s
}

// exceeds reports whether a share of t is above a percentage of its size. A transfer that is alone may
// have any size. Among strangers the largest one does not count, because a form with a large
// content may have the credentials at its end.
func (b *Budget) exceeds(t *Transfer, s share, percent int64) bool {
	used := b.shares[s]
	limit := b.pools[s.kind].limit / 16 * sixteenths[s.scope] * percent / 100
	if used <= limit || used <= t.size() {
		return false
	}
	if s.scope < allStrangers {
		return true
	}
	for other := range b.pools[s.kind].transfers {
		if other.countsIn(s) && used-other.size() <= limit {
			return false
		}
	}
	return true
}

// disconnectOne takes the memory of the transfer that has been stalled for longest among the selected
// ones, except for keep. It returns false if there is none.
func (b *Budget) disconnectOne(keep *Transfer, selected func(*Transfer) bool) bool {
	now := b.now()
	b.findStalled(now)
	for _, t := range b.stalled {
		if t != keep && !t.ended && t.isStalled(now) && selected(t) {
			b.noteShortage(t.kind)
			b.pools[t.kind].refused++
			b.callbacks.Go(t.client.Disconnect) // it may need the lock of a transport, or wait for a socket
			before := b.total
			b.end(t)
			b.dropped += before - b.total
			return true
		}
	}
	return false
}

// stallScan is how often a budget that is short of memory looks for stalled transfers.
const stallScan = 100 * time.Millisecond

// findStalled brings b.stalled up to date.
func (b *Budget) findStalled(now int64) {
	for len(b.stalled) > 0 && b.stalled[0].ended {
		b.stalled = b.stalled[1:]
	}
	if time.Duration(now-b.scanned) < stallScan {
		return
	}
	b.scanned = now
	b.stalled = nil
	for kind := range b.pools {
		for t := range b.pools[kind].transfers {
			if t.isStalled(now) {
				b.stalled = append(b.stalled, t)
			}
		}
	}
	slices.SortFunc(b.stalled, func(x, y *Transfer) int { return cmp.Compare(x.reached.Load(), y.reached.Load()) })
}

// Consumer is an address and a user with memory of one kind.
type Consumer struct {
	Address  netip.Addr
	User     string
	Stranger bool
	// Transfers is the number of bodies, messages or answers, and Bytes is their size.
	Transfers int
	Bytes     int64
}

// maxConsumers limits [Usage.Consumers].
const maxConsumers = 3

// noteShortage records that a kind is used up, and at most once a second by whom.
func (b *Budget) noteShortage(kind Kind) {
	p := &b.pools[kind]
	p.lastShortage = time.Now()
	if p.lastShortage.Sub(p.consumersAt) < time.Second {
		return
	}
	p.consumersAt = p.lastShortage
	sums := map[Consumer]Consumer{}
	counted := map[Consumer]map[part]bool{}
	for t := range p.transfers {
		who := Consumer{Address: t.client.Address, User: t.client.User, Stranger: t.client.Stranger}
		sum := cmp.Or(sums[who], who)
		sum.Transfers++
		sum.Bytes += t.own
		for _, shared := range t.parts {
			if counted[who] == nil {
				counted[who] = map[part]bool{}
			}
			if !counted[who][shared] {
				counted[who][shared] = true
				sum.Bytes += shared.size
			}
		}
		sums[who] = sum
	}
	list := make([]Consumer, 0, len(sums))
	for _, sum := range sums {
		list = append(list, sum)
	}
	slices.SortFunc(list, func(x, y Consumer) int { return cmp.Or(cmp.Compare(y.Bytes, x.Bytes), x.Address.Compare(y.Address)) })
	p.consumers = slices.Clone(list[:min(len(list), maxConsumers)])
}
