package registry

import (
	"reflect"
	"strings"
	"testing"
)

// TestEveryFieldIsKept changes each field of an instance in turn, including fields that are added later. Package
// history has the same test for its records.
func TestEveryFieldIsKept(t *testing.T) {
	for field := range reflect.TypeFor[Instance]().Fields() {
		t.Run(field.Name, func(t *testing.T) {
			i := plainInstance
			changeField(t, reflect.ValueOf(&i).Elem().FieldByIndex(field.Index))
			// Health and the serial number are not part of a registration, so their changes have their own rules.
			if field.Name != "Healthy" && field.Name != "Serial" && sameFields(&i, &plainInstance) {
				t.Error("a change of the field counts as no change; compare it in sameFields")
			}
			if sharesText(&i, i.Clone(), field) {
				t.Error("a clone keeps the memory of the request; clone the field in Instance.Clone")
			}
			if field.Name == "Drained" {
				return // it is derived from overrides and marks
			}
			if got := throughSnapshot(t, &i); !reflect.DeepEqual(got, i) {
				t.Errorf("a snapshot gives %+v, want %+v; see snapshotline.go", got, i)
			}
			if got := throughLog(t, &i); !reflect.DeepEqual(got, i) {
				t.Errorf("the log of a cluster gives %+v, want %+v; see compact.go, and rule 3 in docs/internals/architecture.md", got, i)
			}
		})
	}
}

func changeField(t *testing.T, field reflect.Value) {
	t.Helper()
	switch field.Kind() {
	case reflect.String:
		field.SetString(`{"x":"\"<&> é"}`)
	case reflect.Float64:
		field.SetFloat(1e-7)
	case reflect.Bool:
		field.SetBool(!field.Bool())
	case reflect.Int32:
		field.SetInt(-9)
	case reflect.Uint8:
		field.SetUint(1)
	case reflect.Pointer:
		field.Set(reflect.ValueOf(&Rare{ID: "own"}))
	default:
		t.Fatalf("the test has no value for a field of the kind %s", field.Kind())
	}
}

// sharesText reports whether a field of two instances is a string with the same memory.
func sharesText(a, b *Instance, field reflect.StructField) bool {
	memoryOf := func(i *Instance) uintptr { return reflect.ValueOf(*i).FieldByIndex(field.Index).Pointer() }
	return field.Type.Kind() == reflect.String && memoryOf(a) == memoryOf(b)
}

func throughSnapshot(t *testing.T, i *Instance) Instance {
	t.Helper()
	line := lineOf(t, orders(), &ownership{base: i})
	snap, err := ReadSnapshot(strings.NewReader(line))
	if err != nil || len(snap.entries) != 1 {
		t.Fatalf("%v from %s", err, line)
	}
	return *snap.entries[0].Instance.Instance
}

func throughLog(t *testing.T, i *Instance) Instance {
	t.Helper()
	register := replicatedRegister()
	register.Instance = *i
	data, err := EncodeReplicated(register)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := DecodeCommand(data)
	if err != nil {
		t.Fatal(err)
	}
	return decoded.(*Register).Instance
}
