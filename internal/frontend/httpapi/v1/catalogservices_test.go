package v1

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
)

// A script that reads the catalog from page 1 until an empty page gets each service once.
func TestCatalogPages(t *testing.T) {
	s := newTestServer(t)
	var all []string
	for n := range 6 {
		all = append(all, fmt.Sprint("pay-", n))
		s.ok(t, "POST", "/instance", "ip=10.0.0.1&port=80&serviceName="+all[n])
	}
	name := regexp.MustCompile(`pay-\d`)
	for _, filter := range []string{
		"", "&hasIpCount=true", "&serviceNameParam=pay", "&instance=10.0.0.1", "&withInstances=true", "&withInstances=true&serviceNameParam=pay",
	} {
		for _, size := range []int{1, 2, 4, 6, 100} {
			var got []string
			for page := 1; page <= len(all)+1; page++ {
				answer := s.call(t, "GET", "/catalog/services", fmt.Sprintf("pageNo=%d&pageSize=%d%s", page, size, filter))
				got = append(got, name.FindAllString(answer.body, -1)...)
				if answer.body[0] != '[' {
					want(t, filter, answer, 200, `"count":6}`)
				}
			}
			if !slices.Equal(got, all) {
				t.Errorf("pages of %d with %q: got %v, want %v", size, filter, got, all)
			}
		}
	}
}
