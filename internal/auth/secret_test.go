package auth

import "testing"

func TestNoWildcardIncludesSecrets(t *testing.T) {
	for resource, want := range map[string]bool{
		"*": false, "prod:*": false, "prod:*:*": false, "*:*:config/*": false, "follow": false, "prod:*:drain/*": false,
		"prod:*:secret/other.yaml": false, "test:*:secret/*": false,
		"prod:*:secret/shop:a.yaml": true, "prod:G:secret/shop:*": true, "*:*:secret/*": true,
	} {
		rights, err := NewRights([]Grant{{Resource: resource, Action: "rw"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := rights.Allow(Read, SecretOf("prod", "G", "shop:a.yaml")); got != want {
			t.Errorf("%s opens: got %t, want %t", resource, got, want)
		}
		if want && rights.AllowSome(Read, Resource{Kind: KindConfig}) {
			t.Errorf("%s also reads configurations", resource)
		}
	}
}
