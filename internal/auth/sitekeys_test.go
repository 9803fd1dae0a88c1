package auth

import (
	"reflect"
	"testing"
	"time"
)

func TestRestoreKeepsAllOwnSigningKeys(t *testing.T) {
	theirs, previous, current := NewSigningKey(time.Now()), NewSigningKey(time.Now()), NewSigningKey(time.Now())
	for _, tt := range []struct{ own, want []SigningKey }{
		{[]SigningKey{current}, []SigningKey{theirs, current}},
		{[]SigningKey{previous, current}, []SigningKey{previous, current}},
	} {
		backup := document{Site: "east", Signing: []SigningKey{theirs}}
		backup.keepKeysOfSite(Site{Name: "main", IsUnnamed: true}, tt.own)
		if !reflect.DeepEqual(backup.Signing, tt.want) {
			t.Errorf("a server with %d keys has other keys than the wanted %d after the restore", len(tt.own), len(tt.want))
		}
	}
}
