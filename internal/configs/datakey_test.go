package configs_test

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestOldDataKeyTakesNoClearText(t *testing.T) {
	const warning = "the content has an encryptedDataKey, but looks like clear text; clients will try to decrypt it"
	for _, test := range []struct {
		stored, next, dataKey, want string
	}{
		{"9f8a7b6c", "password: new\n", "old", "refused"},
		{"9f8a7b6c", "hunter2", "old", "refused"},
		{"n4p7bA+/Zg==", "password=new", "old", "refused"},
		{"n4p7bA==:Zg==", "\ufeffdb:\r\n  password: new", "old", "refused"},
		{"9f8a7b6c", "0A1b2c3d", "old", ""},
		{"n4p7bA+/Zg==", "Zg-_\r\nn4p=", "old", ""},
		{"n4p7bAxx:Zgxx", "n4p7bA==:Zg==", "old", ""},
		{"9f8a7b6c", "n4p7bA+/Zg==", "new", ""},
		{"9f8a7b6c", "password: new", "", ""},
		{"9f8a7b6c", `{"password":"new"}`, "new", warning},
		{"password: ENC(9f)", "password: ENC(8a)", "old", warning},
	} {
		for _, gray := range []*catalog.Rule{nil, {Percent: 5}} {
			bubble(t, func(c *configs.Config) { c.RefuseBadSyntax = true }, func(r rig) {
				k := key("cipher-aes-db.yaml")
				r.write(catalog.Change{Key: k, Content: test.stored, DataKey: "old"})
				r.write(catalog.Change{Key: k, Content: "ffff", DataKey: "later"})
				outcome, err := r.WriteOne(r.t.Context(), catalog.Change{Key: k, Content: test.next, DataKey: test.dataKey, Gray: gray}, catalog.Author{})
				got := "refused"
				if codeOf(err) != command.InvalidArgument {
					got = outcome.Version.Warning
				}
				if got != test.want {
					r.t.Errorf("%+v: got %q", test, got)
				}
			})
		}
	}
}
