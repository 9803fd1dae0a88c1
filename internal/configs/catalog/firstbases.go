package catalog

import (
	"strconv"
	"strings"
)

// This file converts data of v1.4, which has no bases.

// setFirstBases gives c, which is not stored yet, the bases that the authors and messages of some of its versions show.
// It reports whether that is a change.
func (c *Config) setFirstBases(versions []*Version) bool {
	list := c.bases().List
	for _, v := range versions {
		if v.Gray != nil || c.Key.WrittenByFramework() {
			continue
		}
		if IsFolder(v.Author().Source) {
			list = withBase(list, Base{Origin: Applies, Version: v.Number})
		} else if from, number, ok := copiedFrom(v.Message); ok && v.Op != Deleted {
			list = withBase(list, Base{Origin: copyOrigin(from), Version: v.Number, Received: number})
		}
	}
	return c.setBases(list)
}

// copiedFrom reads the default message of a copy, such as "copied from dev/SHOP/a.yaml, version 7 by ann".
func copiedFrom(message string) (from Key, version int64, ok bool) {
	rest, isCopy := strings.CutPrefix(message, "copied from ")
	if !isCopy {
		return from, 0, false
	}
	name, rest, _ := strings.Cut(rest, ", version ")
	number, _, _ := strings.Cut(rest, " by ")
	version, err := strconv.ParseInt(number, 10, 64)
	names := strings.Split(name, "/")
	if err != nil || len(names) != 3 {
		return from, 0, false
	}
	return Key{Namespace: names[0], Group: names[1], DataID: names[2]}, version, true
}
