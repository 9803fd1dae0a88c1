package httpd

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
)

// Params returns the parameters of query and form body.
func (x *Exchange) Params() *Params {
	if !x.paramsParsed {
		x.paramsParsed = true
		x.params.parse(bytesOf(x.query))
		if x.takesForm() && len(x.body) > 0 && isForm(x.head.get("Content-Type")) {
			x.params.parse(x.body)
		}
	}
	return &x.params
}

// takesForm reports whether the body of the method may be a form.
func (x *Exchange) takesForm() bool {
	switch x.method {
	case methodPost, methodPut, methodPatch, methodDelete:
		return true
	default:
		return false
	}
}

// isForm reports whether a body with this content type is parsed as a form. A missing
// type counts as a form: Nacos 1.4.8 requires the type, but requests written by hand
// often lack it.
func isForm(contentType []byte) bool {
	t := mediaType(contentType)
	return len(t) == 0 || bytes.EqualFold(t, []byte("application/x-www-form-urlencoded"))
}

// isMultipart reports whether the content type is multipart/form-data.
func isMultipart(contentType []byte) bool {
	return bytes.EqualFold(mediaType(contentType), []byte("multipart/form-data"))
}

// mediaType returns a content type without its parameters.
func mediaType(contentType []byte) []byte {
	t, _, _ := bytes.Cut(contentType, []byte{';'})
	return bytes.TrimSpace(t)
}

// isCompressed reports whether Content-Encoding names a compression. Other values, such as a charset, are ignored.
func isCompressed(coding []byte) bool {
	for _, name := range []string{"gzip", "x-gzip", "deflate", "br", "zstd", "compress", "x-compress"} {
		if hasToken(coding, name) {
			return true
		}
	}
	return false
}

// checkBody refuses a body that cannot be parsed, before reading it. multipartForm
// reports whether readParts must parse the body.
func (c *conn) checkBody() (multipartForm bool, f *requestFault) {
	x := c.x
	if !x.ignoresEncodings() && isCompressed(x.head.get("Content-Encoding")) {
		return false, refused(415, "the request body is compressed, which is not supported: send it uncompressed, without Content-Encoding")
	}
	return x.takesForm() && x.route.MaxBodyBytes == 0 && isMultipart(x.head.get("Content-Type")), nil
}

// readParts adds the fields of a multipart body to the parameters, after those of the
// query.
func (c *conn) readParts() *requestFault {
	x := c.x
	_, options, err := mime.ParseMediaType(alias(x.head.get("Content-Type")))
	if err != nil || options["boundary"] == "" {
		return refused(400, "the Content-Type of the multipart body names no boundary")
	}
	// The fields are copied from the body, so its size is enough for them.
	size := len(x.body) + bytes.MinRead
	if size > keepBytes {
		if f := c.reserveBody(c.bodyBytes + int64(size)); f != nil {
			return f
		}
	}
	x.paramsParsed = true
	x.params.parse(bytesOf(x.query))
	values := bytes.NewBuffer(make([]byte, 0, size))
	parts := multipart.NewReader(bytes.NewReader(x.body), options["boundary"])
	headerBytes := 0
	for {
		part, err := parts.NextPart()
		if err == io.EOF { // a wrapped io.EOF means that the closing boundary is missing
			return nil
		}
		if err != nil {
			return refused(400, "the multipart body is malformed")
		}
		headerBytes += headerSize(part)
		if headerBytes > maxPartHeaders {
			return refused(400, "the headers in the multipart body are larger than the server accepts")
		}
		if f := x.params.addPart(part, values, x.route.MaxFormBytes > 0); f != nil {
			return f
		}
	}
}

// maxPartHeaders limits the sum of headerSize over the parts of a body, because parsed headers take many
// times their bytes. [multipart.Reader.NextPart] limits only each part.
const maxPartHeaders = maxParams * 512

// headerSize returns the size of a part's headers. As in HTTP/2, each counts 32 bytes more than its name and value.
func headerSize(part *multipart.Part) int {
	size := 0
	for name, values := range part.Header {
		for _, value := range values {
			size += len(name) + len(value) + 32
		}
	}
	return size
}

// addPart adds one field of a multipart body, or a file if files is set. It appends the value to values,
// which must never be reused.
func (p *Params) addPart(part *multipart.Part, values *bytes.Buffer, files bool) *requestFault {
	switch {
	case part.FormName() == "":
		return refused(400, "a part of the multipart body has no name")
	case part.FileName() != "" && !files:
		return refused(400, "the multipart body contains a file: send text fields only")
	case len(p.pairs) >= maxParams:
		return refused(400, "the multipart body has too many parts")
	}
	start := values.Len()
	if _, err := values.ReadFrom(part); err != nil {
		return refused(400, "the multipart body is malformed")
	}
	value := alias(values.Bytes()[start:])
	if part.FileName() != "" {
		p.addExact(part.FormName(), "", value)
	} else {
		p.add(part.FormName(), value)
	}
	return nil
}
