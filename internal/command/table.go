package command

import "reflect"

// Table maps the names of commands in a log to their types. Names are part of the data
// format and are never reused. A command whose effect changes needs a new name, because members
// of a cluster compare names to find out which commands all of them can apply.
type Table[C any] []struct {
	Name string
	Type C // a pointer to a struct; only its type is used
}

// New returns an empty command, or the zero value if the name is unknown.
func (t Table[C]) New(name string) (c C) {
	for _, row := range t {
		if row.Name == name {
			return reflect.New(reflect.TypeOf(row.Type).Elem()).Interface().(C)
		}
	}
	return c
}

// NameOf returns the name of a command, or "" if its type is not in the table.
func (t Table[C]) NameOf(c C) string {
	for _, row := range t {
		if reflect.TypeOf(row.Type) == reflect.TypeOf(c) {
			return row.Name
		}
	}
	return ""
}

// Names returns all names.
func (t Table[C]) Names() []string {
	names := make([]string, len(t))
	for i, row := range t {
		names[i] = row.Name
	}
	return names
}
