// Package result reads requests and writes answers by the conventions that the HTTP APIs
// of Nacos 2.x and 3.x share: the envelope {"code":…,"message":…,"data":…}, the check of
// names before each call, the binding of parameters, and the answer to each error.
//
// It knows neither calls nor naming rules. Its functions and an [Answers] are safe for
// concurrent use; a [Form] belongs to one request.
package result
