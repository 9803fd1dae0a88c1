package httpd

// NoSuchAPI answers an unknown path or a wrong method below /v1/ns as Nacos 1.4.8 does:
// with 501 and a message with method and path.
func NoSuchAPI(x *Exchange) {
	x.ErrorPage(501, "no such api:"+x.Method()+":"+x.Path())
}

// NotFound answers an unknown path: below the context path with the JSON error page of
// Nacos, elsewhere with an HTML page like Tomcat's.
func NotFound(x *Exchange) {
	if x.inContext {
		x.ErrorPage(404, "No message available")
		return
	}
	x.Page(404, "Not Found")
}

// MethodNotSupported answers a wrong method on v1 paths outside of /v1/ns.
func MethodNotSupported(x *Exchange) {
	x.Caused(500, "Request method '"+x.Method()+"' not supported")
}
