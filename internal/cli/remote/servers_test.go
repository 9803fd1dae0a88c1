package remote

import (
	"strings"
	"testing"
)

func TestServerURL(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"10.0.0.1:8849": "http://10.0.0.1:8849", "registry": "http://registry:8848", "::1": "http://[::1]:8848",
		"[::1]": "http://[::1]:8848", "[::1%lo]:80": "http://[::1%25lo]:80", "::1%lo": "http://[::1%25lo]:8848", "http://[::1%25lo]:80": "http://[::1%25lo]:80", "[::1]:80": "http://[::1]:80", "https://registry": "https://registry:443",
		"http://registry/": "http://registry:80", "http://registry:1/base/": "http://registry:1/base",
		"http://registry:1/nacos": "http://registry:1", "http://registry:1/nacos/": "http://registry:1", "registry/nacos": "http://registry:8848",
		"http://registry:1/base/nacos": "http://registry:1/base", "127.0.0.1:99999": "", "127.0.0.1:0": "", "http://h:99999": "",
		"ftp://registry": "", "http://": "", ":8848": "", "http://user:pw@registry": "", "http://registry?x=1": "", "a b": "",
	} {
		u, err := ServerURL(text)
		if (err != nil) != (want == "") || err == nil && u.String() != want {
			t.Errorf("%q: got %v, %v, want %q", text, u, err, want)
		}
	}
	for text, want := range map[string]string{
		"a,b:1": "http://a:8848 http://b:1", " a , b,": "http://a:8848 http://b:8848",
		"a/nacos,b": "http://a:8848 http://b:8848", "": "", ",": "", "http://a,https://a": "", "http://a/x,http://b/y": "", "a,ftp://b": "",
	} {
		var list []string
		servers, err := ParseServers(text)
		for _, u := range servers {
			list = append(list, u.String())
		}
		if (err != nil) != (want == "") || strings.Join(list, " ") != want {
			t.Errorf("%q: got %v, %v, want %q", text, list, err, want)
		}
	}
}
