package httpd

import (
	"net/url"
	"strings"
)

// FromOtherSite reports whether a browser sends the request on behalf of a web page of
// another site. The browser says so in Sec-Fetch-Site, or in an Origin that differs
// from Host. Other programs send neither header.
func (x *Exchange) FromOtherSite() bool {
	switch x.Header("Sec-Fetch-Site") {
	case "", "same-origin", "none": // none: the user typed it
	default:
		return true
	}
	origin := x.Header("Origin")
	if origin == "" {
		return false
	}
	page, err := url.Parse(origin) // "null" has no host
	return err != nil || !strings.EqualFold(page.Host, alias(x.head.get("Host")))
}
