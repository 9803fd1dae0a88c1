package cs

import (
	"cmp"
	"encoding/json"
	"errors"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// reader describes the caller for the choice of a gray version.
func (c call) reader() catalog.Client {
	client := catalog.Client{
		Address: c.x.StatedClientText(), App: c.x.Header("Client-AppName"),
		User: c.x.User(), AccessKey: c.x.Caller().AccessKey(), Peer: c.x.Client(),
	}
	if !c.client { // the route of 3.x knows no tags
		client.Tag = c.x.Header("Vipserver-Tag")
	}
	return client
}

// requestOpener is the caller of a request as a [catalog.Opener]. Unlike that caller, it needs no allocation.
type requestOpener struct{ x *httpd.Exchange }

// MayOpen implements [catalog.Opener].
func (o requestOpener) MayOpen(namespace, group, dataID string) bool {
	return o.x.Caller().MayOpen(namespace, group, dataID)
}

// read answers with the version that the caller gets.
func (c call) read() error {
	key, client, err := c.readRequest()
	if err != nil {
		return err
	}
	c.x.NoteAnonymous(resource(key).Namespace)
	if !c.x.Caller().May(auth.Read, resource(key)) {
		refuse, err := c.Store.ReadForbidden(c.x.Context(), key, &client)
		if err != nil {
			return err
		}
		if !refuse && !c.x.Caller().IsStrangerIn(resource(key).Namespace) {
			return c.missing()
		}
		if err := c.permit(auth.Read, key); err != nil {
			return err
		}
	}
	client.Opener = requestOpener{c.x}
	found, err := c.Store.Read(c.x.Context(), key, &client)
	if secret, ok := errors.AsType[*configs.SecretError](err); ok {
		if c.x.Require(auth.Read, auth.SecretOf(secret.For.Namespace, secret.For.Group, secret.For.DataID)) {
			return c.read() // it was granted just now
		}
		return errAnswered
	}
	switch {
	case err != nil:
		return err
	case found.Version == nil:
		return c.missing()
	case c.client:
		return c.sendV3(found)
	case c.version == 1:
		c.sendV1(found)
		return nil
	}
	return c.sendV2(found)
}

// readRequest decodes a read.
func (c call) readRequest() (key catalog.Key, client catalog.Client, err error) {
	namespace := c.param(c.namespace)
	if namespace == "" && c.version < 3 { // these reads of Nacos 2.x accept both names
		namespace = cmp.Or(c.param("tenant"), c.param("namespaceId"))
	}
	if key, err = c.keyIn(namespace); err != nil {
		return key, client, err
	}
	client = c.reader()
	if tag := c.param("tag"); tag != "" && !c.client {
		client.Tag = tag
		client.TagRequired = true
		err = configs.CheckTag(tag)
	}
	return key, client, err
}

// sendV1 answers a read with the plain content.
func (c call) sendV1(found configs.Answer) {
	c.setVersionHeaders(found)
	c.x.AnswerString(200, typeText, found.Version.Content)
}

// sendV2 answers a read with the content in an envelope.
func (c call) sendV2(found configs.Answer) error {
	x := c.x
	encoded, err := configs.EncodedContent(x.Context(), found.Version, "http", jsonString)
	if err != nil {
		return err
	}
	c.setVersionHeaders(found)
	x.Scratch = append(modern.BeginAnswer(x.Scratch[:0]), '}')
	last := len(x.Scratch) - 1
	x.JSONParts(200, x.Scratch[:last], encoded, x.Scratch[last:])
	return nil
}

// setVersionHeaders describes a version as 1.x and 2.x do.
func (c call) setVersionHeaders(found configs.Answer) {
	v := found.Version
	x := c.x
	var room [32]byte
	x.SetHeader("Content-MD5", string(v.MD5.Append(room[:0])))
	x.SetHeader("Config-Type", cmp.Or(found.Type, "text"))
	x.SetHeader("Encrypted-Data-Key", v.DataKey)
	x.SetHeader("Last-Modified", string(httpd.AppendTime(room[:0], time.UnixMilli(v.At))))
	c.noCache()
	if v.IsBeta() {
		x.SetHeader("isBeta", "true")
	} else if v.Gray != nil {
		x.SetHeader("Vipserver-Tag", v.Gray.Tag)
	}
}

func (c call) noCache() {
	c.x.AddHeaderLines("Pragma: no-cache\r\nCache-Control: no-cache,no-store\r\nExpires: Thu, 01 Jan 1970 00:00:00 GMT\r\n")
}

func jsonString(content string) []byte {
	b, _ := json.Marshal(content) // a string always encodes
	return b
}

// sendV3 answers a read of /v3/client.
func (c call) sendV3(found configs.Answer) error {
	v := found.Version
	encoded, err := configs.EncodedContent(c.x.Context(), v, "http", jsonString)
	if err != nil {
		return err
	}
	rest, err := json.Marshal(struct {
		ResultCode   int     `json:"resultCode"`
		ErrorCode    int     `json:"errorCode"`
		Message      *string `json:"message"`
		RequestID    *string `json:"requestId"`
		DataKey      string  `json:"encryptedDataKey"`
		ContentType  *string `json:"contentType"`
		MD5          string  `json:"md5"`
		LastModified int64   `json:"lastModified"`
		Tag          *string `json:"tag"`
		Beta         bool    `json:"beta"`
		Success      bool    `json:"success"`
	}{ResultCode: 200, DataKey: v.DataKey, ContentType: orNull(found.Type), MD5: v.MD5.String(), LastModified: v.At, Beta: v.IsBeta(), Success: true})
	if err != nil {
		return err
	}
	rest[0] = ',' // the object begins with the shared content
	c.x.Scratch = append(modern.BeginAnswer(c.x.Scratch[:0]), `{"content":`...)
	c.x.JSONParts(200, c.x.Scratch, encoded, append(rest, '}'))
	return nil
}

// missing answers a read of a configuration that does not exist.
func (c call) missing() error {
	switch c.version {
	case 1:
		c.x.AnswerString(404, typeJSON, "config data not exist\n")
	case 2:
		c.x.AnswerString(404, "", `{"code":20004,"message":"resource not found","data":"config data not exist"}`)
	default:
		c.answers.FailCode(c.x, modern.ResourceNotFound)
	}
	return nil
}
