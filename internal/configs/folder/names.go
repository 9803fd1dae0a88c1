package folder

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Name identifies a configuration within a namespace.
type Name struct{ Group, DataID string }

// String returns "group/dataId".
func (n Name) String() string { return n.Group + "/" + n.DataID }

const (
	// maxElement limits an element of a path. File systems allow 255 bytes; the rest is for the
	// escapes of the first and last character and for [continued].
	maxElement = 230
	// continued ends the name of a folder that is the first part of a long name.
	continued = "+"
)

// Paths returns the path of each name, with slashes. It is GROUP/DATAID, where %XX replaces each
// byte that some platform would refuse, hide or confuse. No two paths differ only in case.
func Paths(names []Name) map[Name]string {
	// A prefix of a path is ambiguous if it has several spellings.
	type sibling struct{ parent, folded string }
	first := map[sibling]string{}
	ambiguous := map[sibling]bool{}
	each := func(n Name, visit func(s sibling, element string)) {
		parent := ""
		for _, element := range slices.Concat(split(n.Group), split(n.DataID)) {
			visit(sibling{parent, fold(element)}, element)
			parent += element + "/"
		}
	}
	for _, n := range names {
		each(n, func(s sibling, element string) {
			if other, ok := first[s]; ok && other != element {
				ambiguous[s] = true
			}
			first[s] = element
		})
	}
	paths := make(map[Name]string, len(names))
	for _, n := range names {
		file := ""
		each(n, func(s sibling, element string) { file = path.Join(file, escape(element, ambiguous[s])) })
		paths[n] = file
	}
	return paths
}

// NameOf is the inverse of [Paths]. It does not check that the name is valid for a server.
func NameOf(file string) (Name, error) {
	// Some file systems of macOS decompose accented letters.
	elements := strings.Split(strings.ReplaceAll(norm.NFC.String(file), continued+"/", ""), "/")
	if len(elements) != 2 {
		return Name{}, errors.New("the path is not of the form GROUP/DATAID")
	}
	for i, element := range elements {
		var err error
		if elements[i], err = url.PathUnescape(element); err != nil {
			return Name{}, errors.New("% must be followed by two hexadecimal digits")
		}
	}
	return Name{elements[0], elements[1]}, nil
}

// split cuts a name into elements that fit into [maxElement] bytes when they are escaped.
func split(name string) (elements []string) {
	start := 0
	size := 0
	for i, r := range name {
		n := len(string(r))
		if needsEscape(r, true) {
			n *= len("%XX")
		}
		size += n
		if size > maxElement {
			elements = append(elements, name[start:i]+continued)
			start = i
			size = n
		}
	}
	return append(elements, name[start:])
}

// escape returns the file name of an element. If caseless, it also escapes upper-case letters.
func escape(element string, caseless bool) string {
	text, more := strings.CutSuffix(element, continued)
	runes := []rune(text)
	var b strings.Builder
	for i, r := range runes {
		switch {
		case needsEscape(r, caseless),
			i == 0 && (r == '.' || isDevice(text)),
			i == len(runes)-1 && (r == '.' || isLitter(text)):
			for _, c := range []byte(string(r)) {
				fmt.Fprintf(&b, "%%%02X", c)
			}
		default:
			b.WriteRune(r)
		}
	}
	if more {
		b.WriteString(continued)
	}
	return b.String()
}

func needsEscape(r rune, caseless bool) bool {
	switch {
	case r == '_' || r == '-' || r == '.':
		return false
	case !unicode.IsLetter(r) && !unicode.IsDigit(r), caseless && foldRune(r) != r:
		return true
	}
	// Normalization must neither change the character nor combine it with the one before.
	return r > unicode.MaxASCII && (!norm.NFC.IsNormalString(string(r)) || !norm.NFC.PropertiesString(string(r)).BoundaryBefore())
}

func foldRune(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }

// fold returns the same text for all names that differ only in case.
func fold(name string) string { return strings.Map(foldRune, name) }

// isDevice reports whether Windows reserves a name.
func isDevice(name string) bool {
	base, _, _ := strings.Cut(fold(name), ".")
	if len(base) == 4 && '0' <= base[3] && base[3] <= '9' {
		return base[:3] == "com" || base[:3] == "lpt"
	}
	return base == "con" || base == "prn" || base == "aux" || base == "nul"
}

// isLitter reports whether editors, merge tools or file managers make files with such a name.
func isLitter(name string) bool {
	name = fold(name)
	switch path.Ext(name) {
	case ".bak", ".orig", ".rej", ".swp", ".swo", ".tmp":
		return true
	}
	return name == "thumbs.db" || name == "desktop.ini" || name == "__macosx" || strings.HasSuffix(name, "~") ||
		strings.HasPrefix(name, "#") && strings.HasSuffix(name, "#")
}
