package httpmode

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/configwire"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

const (
	configsPath = "/v1/cs/configs"
	// pollTime is how long a server holds a poll, as Nacos clients ask.
	pollTime = 30 * time.Second
	// A poll has these separators after each field and each entry.
	fieldEnd, entryEnd = "\x02", "\x01"
)

// Configs is the [configwire.Transport] over the HTTP API v1, with long polling.
type Configs struct{ caller *caller }

// NewConfigs returns a transport for configurations.
func NewConfigs(cfg CallerConfig) *Configs { return &Configs{newCaller(cfg)} }

// Close implements [configwire.Transport].
func (t *Configs) Close() { t.caller.close() }

func configRequest(method string, key configwire.Key) *request {
	query := url.Values{"dataId": {key.DataID}, "group": {key.Group}}
	if key.Tenant != "" {
		query.Set("tenant", key.Tenant)
	}
	return &request{method: method, path: configsPath, query: query, resource: key.Resource(), header: http.Header{}}
}

// Get implements [configwire.Transport].
func (t *Configs) Get(ctx context.Context, key configwire.Key) (configwire.Content, error) {
	a, err := t.caller.do(ctx, configRequest(http.MethodGet, key))
	// Another 404 may come from a proxy or a wrong context path.
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Kind == wire.NotFound {
		if strings.Contains(e.Message, "config data not exist") {
			return configwire.Content{}, nil
		}
		e.Kind = wire.Unsupported
	}
	if err != nil {
		return configwire.Content{}, err
	}
	text := string(a.body)
	return configwire.Content{Text: text, Type: a.header.Get("Config-Type"), MD5: cmp.Or(a.header.Get("Content-MD5"), configwire.MD5(text))}, nil
}

// Publish implements [configwire.Transport]. Nacos 1.x ignores the condition, so Publish checks it
// first.
func (t *Configs) Publish(ctx context.Context, key configwire.Key, p configwire.Publication) error {
	r := configRequest(http.MethodPost, key)
	r.body = url.Values{"content": {p.Text}}
	if p.Type != "" {
		r.body.Set("type", p.Type)
	}
	if p.IfMD5 != "" {
		current, err := t.Get(ctx, key)
		if err != nil {
			return err
		}
		if current.MD5 != "" && current.MD5 != p.IfMD5 {
			return configwire.Conflict(t.caller.preferred.Load().HTTP())
		}
		r.header["casMd5"] = []string{p.IfMD5}
		r.doubt = p.Doubt
	}
	return t.change(ctx, r)
}

// Delete implements [configwire.Transport].
func (t *Configs) Delete(ctx context.Context, key configwire.Key) error {
	return t.change(ctx, configRequest(http.MethodDelete, key))
}

func (t *Configs) change(ctx context.Context, r *request) error {
	a, err := t.caller.do(ctx, r)
	if text := strings.TrimSpace(string(a.body)); err == nil && text != "true" {
		return &wire.Error{Kind: wire.BadAnswer, Server: a.server.HTTP(), HTTPStatus: http.StatusOK, Message: message(text)}
	}
	return err
}

// Listen implements [configwire.Transport].
func (t *Configs) Listen(ctx context.Context, known map[configwire.Key]string) ([]configwire.Key, error) {
	if len(known) == 0 {
		<-ctx.Done()
		return nil, context.Cause(ctx)
	}
	var probe strings.Builder
	query := url.Values{}
	for key, md5 := range known {
		probe.WriteString(key.DataID + fieldEnd + key.Group + fieldEnd + md5)
		if key.Tenant != "" {
			probe.WriteString(fieldEnd + key.Tenant)
			query.Set("tenant", key.Tenant) // Nacos checks the permission on one namespace
		}
		probe.WriteString(entryEnd)
	}
	began := time.Now()
	a, err := t.caller.do(ctx, &request{
		method: http.MethodPost, path: configsPath + "/listener", query: query, body: url.Values{"Listening-Configs": {probe.String()}},
		header: http.Header{"Long-Pulling-Timeout": {strconv.FormatInt(pollTime.Milliseconds(), 10)}}, wait: pollTime,
	})
	if err != nil {
		return nil, err
	}
	changed, err := readChanged(string(a.body))
	if err == nil && len(changed) == 0 && time.Since(began) < time.Second {
		err = errors.New("the server ended a long poll immediately") // an error, so that the caller pauses
	}
	if err != nil {
		return nil, &wire.Error{Kind: wire.BadAnswer, Server: a.server.HTTP(), Err: err}
	}
	return changed, nil
}

// readChanged decodes the answer to a poll.
func readChanged(body string) (changed []configwire.Key, err error) {
	text, err := url.QueryUnescape(strings.TrimSpace(body))
	if err != nil {
		return nil, err
	}
	for entry := range strings.SplitSeq(text, entryEnd) {
		if entry == "" {
			continue
		}
		dataID, rest, ok := strings.Cut(entry, fieldEnd)
		if !ok {
			return nil, errors.New("the response to a long poll is not a list of configurations")
		}
		group, tenant, _ := strings.Cut(rest, fieldEnd)
		changed = append(changed, configwire.Key{Tenant: tenant, Group: group, DataID: dataID})
	}
	return changed, nil
}
