package values

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestNewNamespaceID(t *testing.T) {
	form := regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	a, b := NewNamespaceID(), NewNamespaceID()
	if !form.MatchString(a) || !form.MatchString(b) || a == b {
		t.Errorf("got %s and %s, want two random UUIDs", a, b)
	}
	if err := registry.CheckNamespace(a); err != nil {
		t.Error(err)
	}
}

func TestNamespaceTexts(t *testing.T) {
	for _, tt := range []struct {
		name string
		err  error
		want string // a part of the refusal, "" for none
	}{
		{"the longest name", CheckNamespaceName("n", strings.Repeat("ä", 128)), ""},
		{"a longer name", CheckNamespaceName("n", strings.Repeat("a", 129)), "Param 'n' is illegal, it has 129 characters and may have 128"},
		{"the longest description", CheckNamespaceDesc("d", strings.Repeat("ä", 256)), ""},
		{"a longer description", CheckNamespaceDesc("d", strings.Repeat("a", 257)), "Param 'd' is illegal, it has 257"},
		{"invalid UTF-8", CheckNamespaceDesc("d", "\xff"), "UTF-8"},
		{"a control character", CheckNamespaceDesc("d", "a\x00"), "control characters"},
	} {
		if (tt.err != nil) != (tt.want != "") || tt.err != nil && !strings.Contains(tt.err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.name, tt.err, tt.want)
		}
	}
}
