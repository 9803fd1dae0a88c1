package settings

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A setting whose field is a slice of structs is a list of records, such as notify.targets. The tags
// of the struct declare the keys of a record. Such a list has no flag and no environment variable,
// and its values are never printed, because they may be secrets.
//
// The Validate method of the configuration must check the words of an enum in a record. It reports a
// missing word anyway, so a wrong one that the loader left out would be reported twice.

// isRecordList reports whether a field is a list of records.
func isRecordList(t reflect.Type) bool {
	if t.Kind() != reflect.Slice || t.Elem().Kind() != reflect.Struct || t.Elem().NumField() == 0 {
		return false
	}
	_, tagged := t.Elem().Field(0).Tag.Lookup("config")
	return tagged
}

// recordFields returns the settings of one record.
func recordFields(record reflect.Type) (fields []*Setting, err error) {
	defaults := reflect.Zero(record)
	for i := range record.NumField() {
		field, err := newSetting(record.Field(i).Tag.Get("config"), record.Field(i), defaults.Field(i))
		if err != nil {
			return nil, err
		}
		field.index = []int{i}
		fields = append(fields, field)
	}
	return fields, nil
}

// recordCount is the codec of a list of records. It shows only their number.
func recordCount() codec {
	return codec{list: true, format: func(v reflect.Value) []string {
		if v.Len() == 0 {
			return nil
		}
		return []string{fmt.Sprintf("(a list of %d)", v.Len())}
	}}
}

// setRecords stores a list of records, and returns its faults.
func (n *Setting) setRecords(root reflect.Value, v given, getenv func(string) string) (faults []error) {
	file := v.source[:strings.LastIndexByte(v.source, ':')]
	fault := func(line int, format string, args ...any) {
		faults = append(faults, &Fault{Source: fmt.Sprintf("%s:%d", file, line), Reason: n.Key + ": " + fmt.Sprintf(format, args...)})
	}
	field := root.FieldByIndex(n.index)
	list := reflect.MakeSlice(field.Type(), len(v.records), len(v.records))
	for i, record := range v.records {
		for _, e := range record {
			at := slices.IndexFunc(n.Fields, func(f *Setting) bool { return f.Key == e.Key })
			switch {
			case at < 0:
				fault(e.Line, "%.20q is not a key of a %s; the keys are %s", e.Key, n.Value, n.fieldKeys())
			case e.Invalid != "":
				fault(e.Line, "%s %s", e.Key, e.Invalid)
			case len(e.Texts) == 0 && !e.list:
				fault(e.Line, "%s is empty; give a value or remove the line", e.Key)
			default:
				if err := n.Fields[at].setInRecord(list.Index(i), given{texts: e.Texts, list: e.list, dir: v.dir}, getenv); err != nil {
					fault(e.Line, "%s %v", e.Key, err)
				}
			}
		}
	}
	field.Set(list)
	return faults
}

// setInRecord is like set, but stores an unknown word as it is, for Validate to report.
func (n *Setting) setInRecord(record reflect.Value, v given, getenv func(string) string) error {
	err := n.set(record, v, getenv)
	field := record.FieldByIndex(n.index)
	isEnum := len(n.Words) > 0 && field.Kind() == reflect.String
	if err != nil && isEnum && !v.list {
		field.SetString(v.texts[0])
		return nil
	}
	return err
}

func (n *Setting) fieldKeys() string {
	keys := make([]string, len(n.Fields))
	for i, f := range n.Fields {
		keys[i] = f.Key
	}
	return strings.Join(keys, ", ")
}

// recordListOf returns the list of records that a key of the file names or lies within, or nil.
func (s *Schema[T]) recordListOf(key string) *Setting {
	for _, n := range s.settings {
		if n.Fields != nil && (key == n.Key || strings.HasPrefix(key, n.Key+".")) {
			return n
		}
	}
	return nil
}

// writeRecordFields writes the keys of a record for the reference page.
func writeRecordFields(b *strings.Builder, n *Setting) {
	fmt.Fprintf(b, "- Set by: the settings file only\n\n| Key of a %s | Meaning | Default |\n|---|---|---|\n", n.Value)
	for _, f := range n.Fields {
		help := f.Help
		if f.Default == "" && len(f.Words) > 0 {
			help += " One of `" + strings.Join(f.Words, "`, `") + "`."
		}
		fmt.Fprintf(b, "| `%s` | %s | %s |\n", f.Key, strings.ReplaceAll(help, "*", `\*`), f.Default+f.Unset)
	}
	b.WriteString("\n")
}
