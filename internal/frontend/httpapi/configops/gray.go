package configops

import (
	"net/netip"
	"regexp"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// hostName matches what an SDK may report instead of an IP address. A name has a letter.
var hostName = regexp.MustCompile(`^[\w.-]*[A-Za-z][\w.-]*$`)

// checkAddresses refuses gray releases for addresses that no client can have, such as ranges. The
// Nacos APIs store them, and so do copies from other servers.
func checkAddresses(changes []catalog.Change) error {
	for i := range changes {
		c := &changes[i]
		if c.Action != catalog.Publish || c.Gray == nil || c.Gray.Addresses == "" || c.Original != nil {
			continue
		}
		for address := range strings.SplitSeq(strings.TrimSuffix(c.Gray.Addresses, ","), ",") {
			address = strings.TrimSpace(address)
			if _, err := netip.ParseAddr(address); err != nil && !hostName.MatchString(address) {
				return refuse(400, "addresses: %.64q is not the address of a client; separate addresses by commas, without ports, ranges or wildcards", address)
			}
		}
	}
	return nil
}
