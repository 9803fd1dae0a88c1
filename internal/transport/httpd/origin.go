package httpd

import (
	"fmt"
	"net/url"
	"strings"
)

// CheckOrigin returns an error if a browser sends the request on behalf of a web page of
// another site. Over HTTPS the browser says so in Sec-Fetch-Site. Otherwise it sends only
// Origin, which must then match Host. Other programs send neither header.
func (x *Exchange) CheckOrigin() error {
	const refused = "cross-site requests are not allowed"
	switch site := x.Header("Sec-Fetch-Site"); site {
	case "same-origin", "none": // none: the user typed it
		return nil
	case "":
	default:
		return fmt.Errorf("%s (Sec-Fetch-Site is %.40q)", refused, site)
	}
	origin := x.Header("Origin")
	host := alias(x.head.get("Host"))
	if origin == "" {
		return nil
	}
	if page, err := url.Parse(origin); err == nil && host != "" && strings.EqualFold(page.Host, host) { // "null" has no host
		return nil
	}
	return fmt.Errorf("%s: the page is from %.300q, but the request is for the host %.300q. "+
		"A proxy must forward the Host header with its port (nginx: proxy_set_header Host $http_host)", refused, origin, host)
}
