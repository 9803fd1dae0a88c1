package history

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/rollcall-registry/rollcall/api/jsonstring"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// index is a Bloom filter of the kinds, namespaces, addresses, services, users and data IDs in a frame. With 1,000
// different terms, it wrongly reports 2 % of all others. Its size, terms and hash are part of the file format.
type index [1024]byte

// term is the hash of a value as it is written in a line, up to its first quote.
type term uint64

const bitsPerTerm = 4

func termOf(value []byte) term { return term(xxhash.Sum64(value)) }

// termOfText returns the term of a value that is not encoded yet.
func termOfText(text string) term { return termOf(asWritten(text)) }

// asWritten returns a text as [cutText] finds it in a line: encoded, and up to its first quote.
func asWritten(text string) []byte {
	value, _, _ := bytes.Cut(jsonstring.Append(nil, text)[1:], []byte{'"'})
	return value
}

// subscribed returns the term that a service has in the records of its subscriptions. These are so frequent that they
// would lead a query for the service's changes to nearly every frame.
func (t term) subscribed() term { return ^t }

func isAboutSubscription(kind Kind) bool {
	return kind == registry.Subscribed || kind == registry.Unsubscribed
}

// bit returns the place of the term's bit number n.
func (t term) bit(n int) (at int, mask byte) {
	bit := uint16(t >> (16 * n))
	return int(bit/8) % len(index{}), 1 << (bit % 8)
}

func (x *index) add(t term) {
	for n := range bitsPerTerm {
		at, mask := t.bit(n)
		x[at] |= mask
	}
}

func (x *index) has(t term) bool {
	for n := range bitsPerTerm {
		if at, mask := t.bit(n); x[at]&mask == 0 {
			return false
		}
	}
	return true
}

// hasAny reports whether the index has one of the terms. An empty list stands for all terms.
func (x *index) hasAny(terms []term) bool {
	return len(terms) == 0 || slices.ContainsFunc(terms, x.has)
}

// addRecord adds the terms of a line.
func (x *index) addRecord(line []byte, h head) {
	x.add(termOf(h.kind))
	namespaceKey, nameKey, addressKey := fieldNamespace+`":"`, `,"`+fieldService+`":"`, `,"`+fieldIP+`":"`
	if IsAboutConfig(Kind(h.kind)) {
		namespaceKey, nameKey, addressKey = fieldConfigNamespace+`":"`, `,"`+fieldConfigID+`":"`, `,"`+fieldFrom+`":"`
	}
	namespace, _ := cutText(line, namespaceKey)
	x.add(termOf(namespace))
	name, _ := cutText(line, nameKey)
	if isAboutSubscription(Kind(h.kind)) {
		x.add(termOf(name).subscribed())
	} else {
		x.add(termOf(name))
	}
	if Kind(h.kind) == registry.PushAcknowledged {
		return // the most frequent record has no instance and no user, and a vain search reads the whole line
	}
	address, _ := cutText(line, addressKey)
	if bytes.IndexByte(address, ':') >= 0 {
		address = []byte(registry.CanonicalIP(string(address)))
	}
	x.add(termOf(address))
	for rest := line; len(rest) > 0; { // metadata comes first, and may have the same key
		var actor []byte
		actor, rest = cutText(rest, fieldActor+`":"`)
		x.add(termOf(actor))
	}
}

// cutText returns the text between the first key and the next quote, and the rest of the line.
func cutText(line []byte, key string) (text, rest []byte) {
	_, rest, _ = bytes.Cut(line, []byte(key))
	text, rest, _ = bytes.Cut(rest, []byte{'"'})
	return text, rest
}

// termsOf returns the terms of the texts that are not empty.
func termsOf[T ~string](texts ...T) (terms []term) {
	for _, text := range texts {
		if text != "" {
			terms = append(terms, termOfText(string(text)))
		}
	}
	return terms
}

// configKinds returns the kinds of records about configurations that may match f.
func (f *Filter) configKinds() []Kind {
	if !f.Configs || f.Service != "" && f.IP == "" {
		return nil
	}
	return slices.DeleteFunc([]Kind{ConfigChanged, ConfigFetched, ConfigRead}, func(k Kind) bool { return len(f.Kinds) > 0 && !slices.Contains(f.Kinds, k) })
}

// namespaceTerms returns the namespace of f, and the kinds whose records match without it.
func (f *Filter) namespaceTerms() []term {
	if f.Namespace == "" || f.OnlyTrails || f.Service != "" { // the fetches of an instance may be from any namespace
		return nil
	}
	asked := slices.DeleteFunc(AccessKinds(), func(k Kind) bool { return !f.asksFor(k) })
	return append(termsOf(asked...), termsOf(f.Namespace, string(AccessRefused), string(AccountChanged))...)
}

// serviceTerms returns the terms that services have in the kinds of records that f selects.
func (f *Filter) serviceTerms(names ...string) (terms []term) {
	wantsSubscriptions := len(f.Kinds) == 0 || slices.ContainsFunc(f.Kinds, isAboutSubscription)
	for _, t := range termsOf(names...) {
		terms = append(terms, t)
		if wantsSubscriptions {
			terms = append(terms, t.subscribed())
		}
	}
	return terms
}

// indexTest returns a function that is false only for frames in which no record matches f.
func (f *Filter) indexTest() func(*index) bool {
	lost := termOfText(string(Lost))
	aboutConfigs := termsOf(f.configKinds()...)
	kinds := termsOf(f.Kinds...)
	otherKinds := termsOf(slices.DeleteFunc(slices.Clone(f.Kinds), IsAboutConfig)...)
	namespace := f.namespaceTerms()
	actor := termsOf(f.Actor)
	address := termsOf(registry.CanonicalIP(f.IP))
	dataID := termsOf(f.DataID)
	if f.DataID != "" && f.Trails {
		dataID = append(dataID, termsOf(Exported, BackupMade, ConfigsSearched)...) // see [Record.mayHaveHad]
	}
	dataIDs := termsOf(f.DataIDs...)
	service := f.serviceTerms(f.Service)
	services := f.serviceTerms(f.Services...)
	return func(x *index) bool {
		switch {
		case f.wantsLost() && x.has(lost):
			return true
		case !x.hasAny(kinds), !x.hasAny(namespace), !x.hasAny(actor), !x.hasAny(address), !x.hasAny(dataID):
			return false
		case slices.ContainsFunc(aboutConfigs, x.has) && x.hasAny(dataIDs):
			return true
		case !x.hasAny(otherKinds): // among many data IDs, the index would often mistake one for a service
			return false
		}
		return x.hasAny(service) && (x.hasAny(services) || f.Application != "") // the index has no applications
	}
}
