package v1

import (
	"errors"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// mergeMetadata answers PUT /instance/metadata/batch: it adds or replaces entries.
func (a *API) mergeMetadata(x *httpd.Exchange) { a.batch(x, naming.MergeMetadata) }

// removeMetadata answers DELETE /instance/metadata/batch: it removes entries by their
// keys, whatever their values.
func (a *API) removeMetadata(x *httpd.Exchange) { a.batch(x, naming.RemoveMetadata) }

// batch changes the metadata of the selected instances and answers with those
// instances. A service that does not exist selects nothing.
func (a *API) batch(x *httpd.Exchange, op naming.MetadataOp) {
	p := x.Params()
	key, err := serviceKey(p)
	if err != nil {
		a.failInstance(x, err)
		return
	}
	match, err := a.batchMatch(p)
	if err != nil {
		a.failInstance(x, err)
		return
	}
	metadata, err := requiredMetadata(p)
	if err != nil {
		a.failInstance(x, err)
		return
	}
	touched, err := a.core.UpdateMetadata(x.Context(), cause(x, "update metadata"), key, op, metadata, match)
	if err != nil && !command.HasCode(err, command.ServiceNotFound) {
		a.failInstance(x, err)
		return
	}
	b := append(x.Scratch[:0], `{"updated":[`...)
	for n, i := range touched {
		if n > 0 {
			b = append(b, ',')
		}
		b = appendUpdated(b, i)
	}
	x.Scratch = append(b, "]}"...)
	x.JSON(200, x.Scratch)
}

func requiredMetadata(p *httpd.Params) (registry.Metadata, error) {
	text, err := p.Required("metadata")
	if err != nil {
		return "", err
	}
	return registry.ParseMetadata(text)
}

// appendUpdated appends an instance in the format of 1.4.8:
// ip:port:unknown:cluster:kind. The port is omitted if it is 0.
func appendUpdated(b []byte, i *registry.Instance) []byte {
	b = append(b, '"')
	start := len(b)
	b = append(b, i.IP...)
	if i.Port > 0 {
		b = append(b, ':')
		b = strconv.AppendInt(b, int64(i.Port), 10)
	}
	b = append(b, ":unknown:"...)
	b = append(b, i.Cluster...)
	if i.Ephemeral {
		b = append(b, ":ephemeral"...)
	} else {
		b = append(b, ":persist"...)
	}
	return endString(b, start)
}

// batchMatch returns a function that selects the instances of a batch.
func (a *API) batchMatch(p *httpd.Params) (func(*registry.Instance) bool, error) {
	if !a.isModern() {
		return matchKindOrListed(p), nil
	}
	match, err := modern.ListedInstances(p)
	if unreadable, ok := errors.AsType[*modern.DecodeError](err); ok {
		err = unreadable.Cause
	}
	return match, err
}

// matchKindOrListed selects as 1.4.8 does: all instances of
// the kind in consistencyType, or without that parameter the ones in the parameter
// instances.
func matchKindOrListed(p *httpd.Params) func(*registry.Instance) bool {
	switch p.Optional("consistencyType", "") {
	case "":
		return matchListed(p.Optional("instances", ""))
	case "ephemeral":
		return func(i *registry.Instance) bool { return i.Ephemeral }
	case "persist":
		return func(i *registry.Instance) bool { return !i.Ephemeral }
	default:
		return func(*registry.Instance) bool { return false }
	}
}

// matchListed returns a function that selects the instances in a JSON array. It selects
// nothing if the text is not valid.
func matchListed(text string) func(*registry.Instance) bool {
	wanted := map[values.Listed]bool{}
	list, err := values.ParseInstances(text)
	if err == nil {
		for _, one := range list {
			wanted[one] = true
		}
	}
	return func(i *registry.Instance) bool {
		return wanted[values.Listed{InstanceKey: i.Key().Identity(), Ephemeral: i.Ephemeral}]
	}
}
