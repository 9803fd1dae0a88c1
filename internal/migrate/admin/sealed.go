package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
)

// Each Rollcall has its own sealing keys, so an import opens the values at one, and seals them anew at the other.

// OpenSealed makes [Server.Config] and [Server.History] open sealed values, so that versions are equal if applications get the same
// bytes and the same parts are sealed. [Server.Write] seals such parts anew. Call it before the server is used.
func (s *Server) OpenSealed() { s.opensSealed = true }

// sealedPart is a part of an opened content.
type sealedPart struct {
	sealed.Span
	sealedFor Key
}

// readVersion returns a version of Rollcall, with opened values if the server is to open them.
func (s *Server) readVersion(ctx context.Context, key Key, stored *opsv1.ConfigVersion) (Version, error) {
	v := versionOf(key, stored)
	if !s.opensSealed || !sealed.Has(v.Content) {
		return v, nil
	}
	var opened opsv1.OpenedConfig
	if err := s.get(ctx, operatorAPI+"/config/opened", with(keyQuery(key), "version", strconv.FormatInt(stored.Version, 10)), &opened); err != nil {
		return v, err
	}
	var content strings.Builder
	rest := v.Content
	for _, value := range opened.Values {
		before, after, found := strings.Cut(rest, value.Sealed)
		if !found {
			break
		}
		content.WriteString(before)
		v.sealed = append(v.sealed, sealedPart{sealed.Span{Start: content.Len(), End: content.Len() + len(value.Text)}, value.For})
		content.WriteString(value.Text)
		rest = after
	}
	v.Content = content.String() + rest
	if v.Content != opened.Content {
		return Version{}, refuse("%s has sealed further values of the configuration just now; run the command again", s.Name)
	}
	return v, nil
}

// sealedText is the text of a sealed value, with the configuration for which it was sealed.
type sealedText struct {
	sealedFor Key
	text      string
}

// sealAnew returns the content of v with values that this server has sealed. Equal texts get the values in known, so that
// equal versions stay equal.
func (s *Server) sealAnew(ctx context.Context, v *Version, known map[sealedText]string) (string, error) {
	if len(v.sealed) == 0 {
		return v.Content, nil
	}
	spans := make([]sealed.Span, len(v.sealed))
	values := make([]string, len(v.sealed))
	for i, part := range v.sealed {
		t := sealedText{part.sealedFor, v.Content[part.Start:part.End]}
		if known[t] == "" {
			body, _ := json.Marshal(opsv1.NewValue{Value: t.text}) // a string always encodes
			r := Request{
				Method: http.MethodPost, Path: operatorAPI + "/config/sealed-value", Query: keyQuery(t.sealedFor),
				Header: http.Header{"Content-Type": {"application/json"}}, Body: body,
			}
			var answer opsv1.SealedValue
			if err := s.call(ctx, r, &answer); err != nil {
				return "", err
			}
			known[t] = answer.Text
		}
		spans[i], values[i] = part.Span, known[t]
	}
	return sealed.Replace(v.Content, spans, func(i int) string { return values[i] }), nil
}

// checkNotSealed refuses a change that would give Nacos a sealed value, or its clear text.
func (c *Change) checkNotSealed() error {
	if !slices.ContainsFunc(Changed(c.Have, c.Want), func(name string) bool {
		v := c.Want.Versions[name]
		return len(v.sealed) > 0 || sealed.Has(v.Content)
	}) {
		return nil
	}
	return refuse("the configuration has sealed values, which Nacos cannot open, so it is not copied. " +
		"To give Nacos the clear text, use `rollcall config export --open` and `rollcall config import`")
}
