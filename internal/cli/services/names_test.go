package services

import "testing"

func TestNames(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"orders": "orders", "DEFAULT_GROUP@@orders": "orders", "g@@orders": "g@@orders", "g@@a@@b": "g@@a@@b",
		"DEFAULT_GROUP@@a@@b": "DEFAULT_GROUP@@a@@b", "": "", "@@a": "", "a@@": "",
	} {
		s, err := parseService(text)
		if (err != nil) != (want == "") || err == nil && s.String() != want {
			t.Errorf("%q: got %s, %v, want %q", text, s, err, want)
		}
	}
	for text, want := range map[string]string{
		"10.0.0.7:80": "10.0.0.7:80", "[::1]:80": "[::1]:80", "host.example:0": "host.example:0",
		"10.0.0.7": "", "::1": "", "[::1]": "", ":80": "", "h:": "", "h:-1": "", "h:65536": "", "h:http": "", "": "",
	} {
		e, err := parseEndpoint(text)
		if (err != nil) != (want == "") || err == nil && e.String() != want {
			t.Errorf("%q: got %s, %v, want %q", text, e, err, want)
		}
	}
	for text, want := range map[string]string{
		"10.0.0.7": "10.0.0.7", "::1": "::1", "[::1]": "::1", "host": "host", "[::1]:80": "[::1]:80", "h:80": "h:80", "": "", ":80": "", "a:b:c": "",
	} {
		e, err := parseAddress(text)
		if (err != nil) != (want == "") || err == nil && e.String() != want {
			t.Errorf("%q: got %s, %v, want %q", text, e, err, want)
		}
	}
}
