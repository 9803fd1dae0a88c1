package httpmode

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/client/internal/configwire"
)

func FuzzReadChanged(f *testing.F) {
	f.Add("app:a", "G", "dev")
	f.Add("配置 1+1.yaml", "DEFAULT_GROUP", "")
	f.Fuzz(func(t *testing.T, dataID, group, tenant string) {
		_, _ = readChanged(dataID) // any text gives keys or an error
		if strings.ContainsAny(dataID+group+tenant, fieldEnd+entryEnd) {
			return
		}
		entry := strings.TrimSuffix(dataID+fieldEnd+group+fieldEnd+tenant, fieldEnd) + entryEnd
		want := configwire.Key{Tenant: tenant, Group: group, DataID: dataID}
		if got, err := readChanged(url.QueryEscape(entry+entry) + "\n"); err != nil || !slices.Equal(got, []configwire.Key{want, want}) {
			t.Errorf("got %q, %v; want %q twice", got, err, want)
		}
	})
}
