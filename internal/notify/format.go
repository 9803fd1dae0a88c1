package notify

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

const formatWebhook = "webhook"

// message is what one request tells a target.
type message struct {
	events   []event // a webhook gets one
	form     form
	dropped  int
	site     string
	language language
	names    problem.Names // of namespaces, for the sentences of a chat
	overview string        // the link to the console's first page
}

// request is a POST of JSON.
type request struct {
	query  url.Values // is added to the URL
	header http.Header
	body   any
}

// format is the protocol of one kind of target.
type format struct {
	// pause is the time between two messages that keeps within the service's limit. A webhook has none.
	pause time.Duration
	signs bool
	// checkBody returns an error unless the body of a 2xx answer says that the message was accepted. It is
	// nil if the status decides.
	checkBody func(body []byte) error
	request   func(m *message, secret string, now time.Time) request
}

// isChat reports whether people read the messages. A chat gets digests, and one item for each incident.
func (f *format) isChat() bool { return f.pause > 0 }

// formats has the formats by name. DingTalk and WeCom take 20 messages a minute, Feishu 100, and
// Slack one a second.
var formats = map[string]format{
	formatWebhook: {signs: true, request: webhookRequest},
	"dingtalk":    {pause: 3500 * time.Millisecond, signs: true, checkBody: checkDingTalk, request: dingTalkRequest},
	"feishu":      {pause: time.Second, signs: true, checkBody: checkFeishu, request: feishuRequest},
	"wecom":       {pause: 3500 * time.Millisecond, checkBody: checkWeCom, request: weComRequest},
	"slack":       {pause: 1200 * time.Millisecond, checkBody: checkSlack, request: slackRequest},
}

// chatLimit is the size of a text for chats, in bytes. WeCom takes 4,096. The others take more, but
// nobody reads it.
const chatLimit = 4000

func sign(key []byte, text string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// minWebhookKey is the shortest key that Standard Webhooks allows, in bytes.
const minWebhookKey = 24

// webhookKeys decodes the secrets of a Standard Webhook, which spaces or line breaks separate.
func webhookKeys(secrets string) (keys [][]byte, err error) {
	for secret := range strings.FieldsSeq(secrets) {
		key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
		if err != nil || len(key) == 0 {
			return nil, errors.New("the secret of a webhook must be whsec_ and a key in base64; " +
				"make one with: echo whsec_$(openssl rand -base64 32)")
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// hasShortKey reports whether a webhook signs with a key that is shorter than the standard requires.
func (t *Target) hasShortKey() bool {
	if t.Format != formatWebhook {
		return false
	}
	c, _ := t.credentials() // each delivery reports these errors
	keys, _ := webhookKeys(c.secret)
	return slices.ContainsFunc(keys, func(key []byte) bool { return len(key) < minWebhookKey })
}

func webhookRequest(m *message, secret string, now time.Time) request {
	e := m.events[0]
	e.Data.Dropped = m.dropped
	e.Data.Site = m.site
	if m.form != fullText {
		e.Data.Cause, e.Data.Advice, e.Data.Command, e.Data.Message = "", "", "", ""
	}
	body, _ := json.Marshal(e) // it has only strings, numbers and recent times
	timestamp := strconv.FormatInt(now.Unix(), 10)
	header := http.Header{"Webhook-Id": {e.id}, "Webhook-Timestamp": {timestamp}}
	keys, _ := webhookKeys(secret) // the secret was checked when it was read
	var signatures []string
	for _, key := range keys {
		signatures = append(signatures, "v1,"+sign(key, e.id+"."+timestamp+"."+string(body)))
	}
	if len(signatures) > 0 {
		header.Set("Webhook-Signature", strings.Join(signatures, " "))
	}
	return request{header: header, body: json.RawMessage(body)}
}

type object = map[string]any

func dingTalkRequest(m *message, secret string, now time.Time) request {
	title, text := chatStyle{limit: chatLimit, lineBreak: "  \n", markdown: true}.digest(m)
	r := request{body: object{"msgtype": "markdown", "markdown": object{"title": title, "text": text}}}
	if secret != "" {
		timestamp := strconv.FormatInt(now.UnixMilli(), 10)
		r.query = url.Values{"timestamp": {timestamp}, "sign": {sign([]byte(secret), timestamp+"\n"+secret)}}
	}
	return r
}

func feishuRequest(m *message, secret string, now time.Time) request {
	_, text := chatStyle{limit: chatLimit, lineBreak: "\n"}.digest(m)
	body := object{"msg_type": "text", "content": object{"text": text}}
	if secret != "" {
		timestamp := strconv.FormatInt(now.Unix(), 10)
		body["timestamp"] = timestamp
		body["sign"] = sign([]byte(timestamp+"\n"+secret), "")
	}
	return request{body: body}
}

func weComRequest(m *message, _ string, _ time.Time) request {
	_, text := chatStyle{limit: chatLimit, lineBreak: "\n", markdown: true}.digest(m)
	return request{body: object{"msgtype": "markdown", "markdown": object{"content": text}}}
}

func slackRequest(m *message, _ string, _ time.Time) request {
	_, text := chatStyle{limit: chatLimit, lineBreak: "\n"}.digest(m)
	return request{body: object{"text": text, "mrkdwn": false, "unfurl_links": false}}
}
