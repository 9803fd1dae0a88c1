package syntax

import (
	"iter"
	"regexp"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// requiredPlaceholder matches ${name} without a default.
var requiredPlaceholder = regexp.MustCompile(`\$\{[^${}:]+\}`)

// placeholders returns the names that the value of e uses without a default. Spring does not start if one is undefined.
func (e *entry) placeholders() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := e.value; strings.Contains(rest, "${"); {
			at := requiredPlaceholder.FindStringIndex(rest)
			if at == nil || !yield(rest[at[0]+len("${"):at[1]-len("}")]) {
				return
			}
			rest = rest[at[1]:]
		}
	}
}

// findsOtherSpellings reports whether a placeholder has a name like pool.max-size. ${DB_HOST} does not find the key db-host.
func findsOtherSpellings(name string) bool {
	return name == strings.ToLower(name) && !strings.Contains(name, "_")
}

// CheckUnused returns an error if a value refers to a deleted key as ${key}, without a default. Spring would not start.
func (f *File) CheckUnused(deleted string) error {
	id := KeyID(deleted)
	for i := range f.entries {
		e := &f.entries[i]
		for placeholder := range e.placeholders() {
			name := keyOf(placeholder)
			if name == deleted || findsOtherSpellings(name) && KeyID(name) == id {
				return phrase.New("key-used", "the key %{key}.300q is used by the key %{other}.300q as a placeholder without a default",
					"键“{key}”被键“{other}”用作没有默认值的占位符", deleted, e.name)
			}
		}
	}
	return nil
}

// LeftBehind returns the keys of source that f lacks, although the copied keys use them as ${key} without a default.
// It spells them as source does.
func (f *File) LeftBehind(source *File, copied []string) (missing []string) {
	isCopied := map[string]bool{}
	for _, name := range copied {
		isCopied[KeyID(name)] = true
	}
	inTarget, inSource := f.resolver(), source.resolver()
	seen := map[string]bool{}
	for i := range f.entries {
		e := &f.entries[i]
		if !strings.Contains(e.value, "${") || !isCopied[keyOf(e.id)] {
			continue
		}
		for name := range e.placeholders() {
			used := inSource(name)
			if used == nil || inTarget(name) != nil {
				continue
			}
			key := keyOf(used.name)
			if !seen[key] {
				seen[key] = true
				missing = append(missing, key)
			}
		}
	}
	return missing
}

// resolver returns a function that finds the entry for the name in a placeholder, or nil.
func (f *File) resolver() func(name string) *entry {
	byName, byID := map[string]*entry{}, map[string]*entry{}
	for i := range f.entries {
		e := &f.entries[i]
		byName[e.name], byID[e.id] = e, e
	}
	return func(name string) *entry {
		if byName[name] == nil && findsOtherSpellings(name) {
			return byID[KeyID(name)]
		}
		return byName[name]
	}
}
