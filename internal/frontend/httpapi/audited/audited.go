// Package audited records requests in the audit trail. routes.txt decides for each route what is recorded, and
// handlers name the contents in their answers with [Disclose].
package audited

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/storage/audit"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Disclose notes that the caller gets the contents of versions. It ignores nil versions and deletions.
func Disclose(x *httpd.Exchange, key catalog.Key, versions ...*catalog.Version) {
	for _, v := range versions {
		if v != nil && v.Content != "" {
			x.Disclose(httpd.Disclosure{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, Version: v.Number})
		}
	}
}

// DiscloseCurrent is [Disclose] for the normal versions of configurations.
func DiscloseCurrent(x *httpd.Exchange, list []*catalog.Config) {
	for _, c := range list {
		Disclose(x, c.Key, c.Current)
	}
}

// Routes returns the routes with handlers that record their requests.
func Routes(recorder *audit.Recorder, tables ...[]httpd.Route) []httpd.Route {
	decided := readDecisions()
	routes := slices.Concat(tables...)
	for i := range routes {
		d, _ := decided.of(&routes[i])
		if d == nothing {
			continue
		}
		handle := routes[i].Handler
		routes[i].Handler = func(x *httpd.Exchange) {
			defer record(recorder, d, x) // also if the handler panics in the middle of its answer
			handle(x)
		}
	}
	return routes
}

// record records a request that was answered.
func record(recorder *audit.Recorder, d decision, x *httpd.Exchange) {
	if d == byClient {
		if x.Header("User-Agent") != opsv1.CommandApp && x.Header("app") != opsv1.CommandApp {
			return
		}
		d = registration
	}
	disclosed, unlisted := x.Disclosed()
	if len(disclosed) == 0 && (d == contents || d == domain || d == byParameters) {
		return
	}
	// A change that has failed in the server may have taken effect. A refusal that concerns a key tells something about the
	// contents that were read, such as that the key is absent or has another value.
	status := x.Status()
	isAboutContent := d == domain || d == contents && (status == 404 || status == 422)
	if status >= 400 && !isAboutContent && (status < 500 || d != change && d != registration) {
		return
	}
	cause := causeOf(x)
	versions := make([]history.ConfigVersion, len(disclosed))
	for i, v := range disclosed {
		versions[i] = history.ConfigVersion{Namespace: v.Namespace, Group: v.Group, DataID: v.DataID, Version: v.Version}
	}
	recorder.ConfigsRead(cause, versions, unlisted)

	detail := describe(x, len(disclosed)+unlisted)
	if d == byParameters {
		d = decideV1(x)
	}
	switch d {
	case search:
		hasText := hasAny(x, "text", "config_detail", "configDetail")
		if len(disclosed) > 0 && !hasText && hasAny(x, "content") { // this is how the commands export to a folder
			recorder.Exported(cause, detail)
		} else if len(disclosed) > 0 || hasText {
			recorder.ConfigsSearched(cause, detail)
		}
	case caches:
		recorder.ConfigsSearched(cause, detail)
	case export:
		recorder.Exported(cause, detail)
	case follow:
		recorder.CopiedToSite(cause)
	case backup:
		recorder.BackupMade(cause, detail)
	case change:
		recorder.ChangeRequested(cause, detail)
	case registration:
		recorder.RegistrationRequested(cause, detail)
	case nothing, domain, contents, byParameters, byClient:
	}
}

// decideV1 tells the calls of GET /v1/cs/configs apart.
func decideV1(x *httpd.Exchange) decision {
	switch {
	case hasAny(x, "export", "exportV2"):
		return export
	case hasAny(x, "search"):
		return search
	}
	return contents
}

func hasAny(x *httpd.Exchange, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		value, _ := x.Params().Raw(name)
		return value != ""
	})
}

func causeOf(x *httpd.Exchange) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: "http", Op: x.Operation(), From: x.Client(), Actor: x.User(), AccessKey: x.Caller().AccessKey()}
}

// recordedParameters say what a request is about. All others are left out, because a search text, metadata
// or the headers of a health check may be secret.
const recordedParameters = "namespace namespaceId customNamespaceId tenant group groupName dataId service serviceName dom application " +
	"cluster clusterName instance ip port address id name member entry value weight enabled disabled healthy protectThreshold for logLevel force dryRun"

const (
	// maxValue limits a recorded value, in characters.
	maxValue = 300
	// maxRepeats limits the recorded values of a parameter that is repeated, such as instance.
	maxRepeats = 10
)

// describe returns the subject of a request whose answer had a number of contents.
func describe(x *httpd.Exchange, contentCount int) string {
	var words []string
	add := func(name, value string) {
		if name == "customNamespaceId" {
			name = "namespace"
		}
		if value != "" {
			words = append(words, fmt.Sprintf("%s=%.*q", name, maxValue, value))
		}
	}
	for segment := range strings.SplitSeq(x.Route().Path, "/") {
		if name := strings.Trim(segment, "{}"); name != segment {
			add(name, x.PathValue(name))
		}
	}
	for name := range strings.FieldsSeq(recordedParameters) {
		count := 0
		for sent, value := range x.Params().All() {
			if sent != name {
				continue
			}
			if count++; count <= maxRepeats {
				add(name, value)
			}
		}
		if count > maxRepeats {
			words = append(words, fmt.Sprintf("(and %d more)", count-maxRepeats))
		}
	}
	if contentCount > 0 {
		words = append(words, "contents="+strconv.Itoa(contentCount))
	}
	if x.Status() >= 500 {
		words = append(words, "status="+strconv.Itoa(x.Status()))
	}
	return strings.Join(words, " ")
}
