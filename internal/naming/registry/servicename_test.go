package registry

import "testing"

func TestResolveServiceName(t *testing.T) {
	for _, tt := range []struct{ group, name, want string }{
		{"", "orders", "DEFAULT_GROUP@@orders"},
		{"g", "orders", "g@@orders"},
		{"", "g@@orders", "g@@orders"},
		{"g", "g@@orders", "g@@orders"},
		{"", "g@@a@@b", "g@@a@@b"}, // rejected by the name check
		{"", "", "DEFAULT_GROUP@@"},
		{"DEFAULT_GROUP", "g@@orders", "Param 'groupName' is illegal, it is 'DEFAULT_GROUP' while serviceName 'g@@orders' names the group 'g'"},
		{"G", "g@@orders", "Param 'groupName' is illegal, it is 'G' while serviceName 'g@@orders' names the group 'g'"},
		{"", "@@orders", "Param 'serviceName' is illegal, groupName can't be empty"},
		{"g", "@@orders", "Param 'serviceName' is illegal, groupName can't be empty"},
		{"g", "g@@", "Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'"},
	} {
		group, name, err := ResolveServiceName(tt.group, tt.name)
		got := group + GroupSeparator + name
		if err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("group %q, name %q: got %s, want %s", tt.group, tt.name, got, tt.want)
		}
	}
}
