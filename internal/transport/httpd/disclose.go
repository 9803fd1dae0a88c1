package httpd

// Disclosure names a version of a configuration whose content is in an answer.
type Disclosure struct {
	Namespace, Group, DataID string
	Version                  int64
}

// maxDisclosures limits the versions that are listed for one answer.
const maxDisclosures = 1000

// Disclose notes for the audit trail that the caller gets the content of a version, or a part of it.
func (x *Exchange) Disclose(d Disclosure) {
	if len(x.disclosed) < maxDisclosures {
		x.disclosed = append(x.disclosed, d)
	} else {
		x.unlisted++
	}
}

// Disclosed returns the first versions that the handler has disclosed, and the number of further ones.
func (x *Exchange) Disclosed() (listed []Disclosure, unlisted int) { return x.disclosed, x.unlisted }
