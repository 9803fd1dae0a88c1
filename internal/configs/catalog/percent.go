package catalog

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// This file has the rules for a percentage. They rank the addresses by a hash, and select those below a cutoff.

const (
	ranksPerPercent = 1_000_000
	// MaxCutoff is the [Rule.Cutoff] that selects every address.
	MaxCutoff = 100 * ranksPerPercent
	// MaxAlso limits the bytes of [Rule.Also].
	MaxAlso = 32 << 10
)

// Selects reports whether the percentage r selects the gRPC clients of a key at an address.
func (r Rule) Selects(key Key, address string) bool {
	return r.Rank(key, address) < r.cutoff() || r.lists(address)
}

// cutoff returns the lowest rank that a percentage does not select.
func (r Rule) cutoff() int { return cmp.Or(r.Cutoff, r.Percent*ranksPerPercent) }

// lists reports whether r.Also has an address.
func (r Rule) lists(address string) bool {
	if address == "" || !strings.Contains(r.Also, address) {
		return false
	}
	for listed := range strings.SplitSeq(r.Also, ",") {
		if listed == address {
			return true
		}
	}
	return false
}

// ShareOf returns the percentage r with a cutoff that selects exactly its share of the given addresses, rounded down, but at
// least one. A plain percentage selects that share only on average: 10 % of ten clients is often
// none, or three. For the same addresses, a larger share only adds clients.
func (r Rule) ShareOf(key Key, addresses []string) Rule {
	ranks := make([]int, len(addresses))
	for i, address := range addresses {
		ranks[i] = r.Rank(key, address)
	}
	slices.Sort(ranks)
	ranks = slices.Compact(ranks)
	r.Cutoff = 0
	if len(ranks) > 0 && r.Percent < 100 {
		r.Cutoff = ranks[max(1, len(ranks)*r.Percent/100)-1] + 1
	}
	return r
}

// With returns the percentage r, which also selects an address. It returns r unchanged if that is no IP address, or there is
// no room for it.
func (r Rule) With(address string) Rule {
	parsed, err := netip.ParseAddr(address)
	isPlain := err == nil && !strings.ContainsFunc(parsed.Zone(), func(c rune) bool { return c <= ',' || c > 'z' })
	if isPlain && !r.lists(address) && len(r.Also)+len(",")+len(address) <= MaxAlso {
		r.Also = strings.TrimPrefix(r.Also+","+address, ",")
	}
	return r
}

// Including returns the percentage r, widened if necessary to select the clients of an earlier one with the same ranking.
func (r Rule) Including(key Key, earlier Rule) Rule {
	if earlier.cutoff() > r.cutoff() {
		r.Cutoff = earlier.cutoff()
	}
	for address := range strings.SplitSeq(earlier.Also, ",") {
		if !r.Selects(key, address) {
			r = r.With(address)
		}
	}
	return r
}

// Restated returns a percentage that differs from r, so that publishing it makes a new version. Their cutoffs differ by at
// most one rank in 100 million.
func (r Rule) Restated() Rule {
	switch r.Cutoff {
	case 0:
		r.Cutoff = r.cutoff()
	case MaxCutoff:
		r.Cutoff--
	default:
		r.Cutoff++
	}
	return r
}

// Shared returns r without the fields that each site sets for its own clients.
func (r Rule) Shared() Rule {
	r.Cutoff, r.Also, r.RankBy = 0, "", ""
	return r
}

// AtFollower returns the rule by which a follower selects if it has stored r. A follower that fits a step to its clients sets
// RankBy. Without it, as with a member of v1.4, the cutoff fits the clients of the primary site, and would select any share.
func (r Rule) AtFollower() Rule {
	if r.RankBy == "" {
		return r.Shared()
	}
	return r
}

// Rank returns the place of an address in the order in which the percentage r of a key selects clients, from 0 to
// MaxCutoff-1. All members must compute the same one, also during an upgrade, so the hash must not
// change.
func (r Rule) Rank(key Key, address string) int {
	var seed uint64
	if r.RankBy == "" {
		seed = key.hash()
	} else {
		seed, _ = strconv.ParseUint(r.RankBy, 16, 64) // see [IsRanking]
	}
	// FNV spreads the last bytes poorly, and addresses differ only there.
	x := continueHash(seed, address)
	x = (x ^ x>>32) * 0x9e3779b97f4a7c15
	x >>= 32
	return int(x%100*ranksPerPercent + x/100%ranksPerPercent)
}

// Ranking returns the [Rule.RankBy] with which any configuration ranks its clients as k does. It is a hash, because the
// readers of the other configuration may have no right to know the name.
func (k Key) Ranking() string { return strconv.FormatUint(k.hash(), 16) }

// IsRanking reports whether a text can be a result of [Key.Ranking].
func IsRanking(text string) bool {
	_, err := strconv.ParseUint(text, 16, 64)
	return err == nil && len(text) <= 16
}

func (k Key) hash() uint64 {
	const offsetBasis = 14695981039346656037
	k = k.Canonical()
	return continueHash(continueHash(continueHash(offsetBasis, k.Namespace), k.Group), k.DataID)
}

// continueHash adds a text and a zero byte to a hash by FNV-1a. Package hash/fnv cannot begin with a given state.
func continueHash(h uint64, text string) uint64 {
	const prime = 1099511628211
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * prime
	}
	return h * prime
}
