package render

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

func snapshotOf(instances ...rollcall.Instance) *rollcall.Snapshot {
	var list []*rollcall.Instance
	for n := range instances {
		list = append(list, &instances[n])
	}
	return rollcall.NewSnapshot(rollcall.SnapshotInfo{}, list...)
}

func TestOnlyAddressesAreWritten(t *testing.T) {
	for _, tt := range []struct{ ip, asInstance, asHost string }{
		{"10.0.0.7", "10.0.0.7:80", "10.0.0.7:80"},
		{"::ffff:10.0.0.7", "10.0.0.7:80", "10.0.0.7:80"},
		{"[2001:DB8::1]", "[2001:db8::1]:80", "[2001:db8::1]:80"},
		{"orders-1.example.com", "", "orders-1.example.com:80"},
		{"web_1", "", "web_1:80"},
		{"3f4a9b2c1d7e", "", "3f4a9b2c1d7e:80"},
		{"db.example.com.", "", "db.example.com.:80"},
		{ip: "2130706433"},
		{ip: "0x7f.0x1"},
		{ip: "127.0.0.1:1;ip_hash;#"},
		{ip: "a.example.com\nb"},
		{ip: "a.example.com backup"},
		{ip: "$(id)"},
		{ip: "fe80::1%x;y"},
		{ip: "0.0.0.0"},
		{ip: "224.0.0.1"},
		{ip: "UNIX"},
		{ip: "10.0.0.256"},
		{ip: "-x"},
		{ip: strings.Repeat("abcdefg.", 32) + "com"},
	} {
		for withNames, want := range map[bool]string{false: tt.asInstance, true: tt.asHost} {
			list, skipped := selectInstances(snapshotOf(rollcall.NewInstance(tt.ip, 80)), withNames, nil)
			if got := fmt.Sprint(list); got != "["+want+"]" || (skipped != nil) != (want == "") {
				t.Errorf("%q with names %t: got %s, %v, want [%s]", tt.ip, withNames, got, skipped, want)
			}
		}
	}
}

func TestSelection(t *testing.T) {
	instance := func(port uint16, change func(*rollcall.Instance)) rollcall.Instance {
		in := rollcall.NewInstance("10.0.0.7", port)
		change(&in)
		return in
	}
	s := snapshotOf(
		instance(1, func(in *rollcall.Instance) { in.Metadata = map[string]string{"version": "2"} }),
		instance(1, func(in *rollcall.Instance) { in.Cluster = "eu" }),
		instance(2, func(in *rollcall.Instance) { in.Weight = 0.5 }),
		instance(3, func(in *rollcall.Instance) { in.Weight = 0.0001 }),
		instance(4, func(in *rollcall.Instance) { in.Weight = 0 }),
		instance(5, func(in *rollcall.Instance) { in.Healthy = false }),
		instance(6, func(in *rollcall.Instance) { in.Enabled = false }),
	)
	for filters, want := range map[string]string{"": "1=100 2=50 3=1 ", "version=2": "1=100 ", "@cluster=eu": "1=100 ", "version=2 @cluster=eu": ""} {
		list, _ := selectInstances(s, false, strings.Fields(filters))
		got := ""
		for _, in := range list {
			got += fmt.Sprintf("%d=%d ", in.Port, in.Weight)
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", filters, got, want)
		}
	}
}

func TestMeta(t *testing.T) {
	for _, tt := range []struct {
		value          string
		fallback, want any
	}{
		{"eu-1.a_b", "none", "eu-1.a_b"},
		{"", "none", "none"},
		{"a; ip_hash", "none", "none"},
		{"a\n", "none", "none"},
		{"../a", "none", "none"},
		{"/api/web", "/", "/api/web"},
		{"/a/../b", "/", "/"},
		{"//a", "/", "/"},
		{"/a;b", "/", "/"},
		{"1.0.0+b5", "none", "none"},
		{"1.5", 5, 5},
		{"12", 5, 12},
		{"backup", 5, 5},
		{"-1", 5, 5},
		{"12345678901234567890", 5, 5},
		{"0.25", 1.5, 0.25},
		{"Inf", 1.5, 1.5},
	} {
		if got, ok := plainValue(tt.value, tt.fallback); got != tt.want || ok != (got != tt.fallback) {
			t.Errorf("%q or %v: got %v, want %v", tt.value, tt.fallback, got, tt.want)
		}
	}
}

// FuzzTextStaysText checks that no registration gives a template more than one word, however the template prints it.
func FuzzTextStaysText(f *testing.F) {
	f.Add("10.0.0.7", "a; b")
	f.Add("127.0.0.1:1;ip_hash;#", "}\n")
	f.Add("a.example.com", "$host")
	isWord := regexp.MustCompile(`^[\w.:/\[\]-]+$`).MatchString
	f.Fuzz(func(t *testing.T, ip, value string) {
		in := rollcall.NewInstance(ip, 80)
		in.Metadata = map[string]string{"key": value, "other": "; secret"}
		list, _ := selectInstances(snapshotOf(in), true, nil)
		for _, in := range list {
			if text := fmt.Sprint(in, in.Address, in.IP, in.Meta("key", "none")); !isWord(text) || strings.Contains(fmt.Sprintf("%#v", in), "; secret") {
				t.Errorf("got %q and %#v", text, in)
			}
		}
	})
}
