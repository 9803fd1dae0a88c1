package location

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
)

// maxListStart is the number of bytes of a list within which its root element must begin.
const maxListStart = 4 << 10

// checkedLists refuses a successful answer to a list request that is no list. The S3 client would
// take the login page of a proxy for an empty bucket.
type checkedLists struct{ next http.RoundTripper }

func (c checkedLists) RoundTrip(request *http.Request) (*http.Response, error) {
	answer, err := c.next.RoundTrip(request)
	if err != nil || answer.StatusCode != http.StatusOK || !request.URL.Query().Has("list-type") {
		return answer, err
	}
	start, err := io.ReadAll(io.LimitReader(answer.Body, maxListStart))
	if err == nil && !isList(start) {
		err = fmt.Errorf("%s answered with something other than a list of objects; check the endpoint, and any proxy in front of it", request.URL.Host)
	}
	if err != nil {
		_ = answer.Body.Close() // it was only read
		return nil, err
	}
	answer.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), answer.Body), answer.Body}
	return answer, nil
}

// isList reports whether an XML document begins like a list of objects.
func isList(start []byte) bool {
	decoder := xml.NewDecoder(bytes.NewReader(start))
	for {
		token, err := decoder.RawToken()
		if err != nil {
			return false
		}
		if root, ok := token.(xml.StartElement); ok {
			// Some stores use the name of the second version of the call.
			return root.Name.Local == "ListBucketResult" || root.Name.Local == "ListBucketV2Result" || root.Name.Local == "ListObjectsV2Output"
		}
	}
}
