package naming

import (
	"errors"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestInvalidNamespacesAreRefused(t *testing.T) {
	r := newRig(t)
	r.must(r.CreateNamespace(t.Context(), testCause, registry.Namespace{ID: "dev"}))
	for _, tt := range []struct {
		id, name, description string
		want                  string // a part of the refusal
	}{
		{"", "n", "", "namespaceId"},
		{"a/b", "n", "", "namespaceId"},
		{strings.Repeat("a", 65), "n", "", "namespaceId"},
		{"dev", strings.Repeat("a", 129), "", "name of the namespace is invalid: it has 129 characters but the limit is 128"},
		{"dev", "n", strings.Repeat("a", 257), "description of the namespace is invalid: it has 257 characters but the limit is 256"},
		{"dev", "a\xffb", "", "UTF-8"},
		{"dev", "n", "\ufffd", "UTF-8"},
		{"dev", "a\nb", "", "control characters"},
		{"dev", "a\tb", "", "control characters"},
		{"dev", "\x7f", "", "control characters"},
		{"dev", "n", "a\x00", "control characters"},
		{"dev", "n", "\u0085", "control characters"},
		{"dev", "n", "\u2028", "control characters"},
	} {
		n := registry.Namespace{ID: tt.id, Name: tt.name, Description: &tt.description}
		errs := []error{r.CreateNamespace(t.Context(), testCause, n)}
		if tt.id == "dev" {
			errs = append(errs, r.UpdateNamespace(t.Context(), testCause, n))
		}
		for _, err := range errs {
			_, isInvalid := errors.AsType[*InvalidNamespace](err)
			if !isInvalid || !command.HasCode(err, command.InvalidArgument) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%q, %q, %q: got %v, want %q", tt.id, tt.name, tt.description, err, tt.want)
			}
		}
	}
	if list := r.Namespaces(); len(list) != 1 || list[0].Name != "" {
		t.Errorf("the namespaces are %+v, want only the unchanged dev", list)
	}
}

func TestLongestNamespaceIsAccepted(t *testing.T) {
	r := newRig(t)
	r.must(r.CreateNamespace(t.Context(), testCause, registry.Namespace{
		ID: strings.Repeat("a", 64), Name: strings.Repeat("ä", 128), Description: new(strings.Repeat("服 é\U0001f600", 64)),
	}))
}

func TestImportedNamespaceCanBeRenamed(t *testing.T) {
	r := newRig(t)
	r.must(r.ImportNamespace(t.Context(), testCause, registry.Namespace{ID: "a.b", Description: new("two\nlines")}))
	r.must(r.UpdateNamespace(t.Context(), testCause, registry.Namespace{ID: "a.b", Name: "new"}))
	if n, _ := r.NamespaceByID("a.b"); n.Name != "new" {
		t.Errorf("got %+v, want the name new", n)
	}
}
