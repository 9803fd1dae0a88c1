package opsv1

import _ "embed"

//go:generate go test -run ^TestOpenAPI$ . -update

//go:embed openapi.json
var openAPI string

// OpenAPI returns the description of the API in OpenAPI 3.0, as JSON. A server answers GET
// /rollcall/v1/openapi.json with that of its own version.
func OpenAPI() string { return openAPI }
