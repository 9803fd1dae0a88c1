//go:build race || poison

package httpd

// poison makes the server overwrite a request's memory after its handler has returned,
// so that tests find strings that were kept by mistake.
const poison = true
