package notify

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const formatWebhook = "webhook"

// message is what one request tells a target.
type message struct {
	events   []event // a webhook gets one
	dropped  int
	language language
	overview string // the link to the console's first page
}

// request is a POST of JSON.
type request struct {
	query  url.Values // is added to the URL
	header http.Header
	body   any
}

// format is the protocol of one kind of target.
type format struct {
	// pause is the time between two messages that keeps within the service's limit. A format with a
	// pause gets digests.
	pause time.Duration
	signs bool
	// codeField names the field of a 200 answer that must be 0. It is empty if the status decides.
	codeField string
	request   func(m *message, secret string, now time.Time) request
}

// formats has the formats by name. DingTalk and WeCom take 20 messages a minute, Feishu 100, and
// Slack one a second.
var formats = map[string]format{
	formatWebhook: {signs: true, request: webhookRequest},
	"dingtalk":    {pause: 3500 * time.Millisecond, signs: true, codeField: "errcode", request: dingTalkRequest},
	"feishu":      {pause: time.Second, signs: true, codeField: "code", request: feishuRequest},
	"wecom":       {pause: 3500 * time.Millisecond, codeField: "errcode", request: weComRequest},
	"slack":       {pause: 1200 * time.Millisecond, request: slackRequest},
}

// chatLimit is the size of a text for chats, in bytes. WeCom takes 4,096. The others take more, but
// nobody reads it.
const chatLimit = 4000

func sign(key []byte, text string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// webhookKey decodes the secret of a Standard Webhook. It returns nil for an empty secret.
func webhookKey(secret string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	if err != nil || len(key) == 0 && secret != "" {
		return nil, errors.New("the secret of a webhook must be whsec_ and a key in base64; make one with: echo whsec_$(openssl rand -base64 32)")
	}
	return key, nil
}

func webhookRequest(m *message, secret string, now time.Time) request {
	e := m.events[0]
	e.Data.Dropped = m.dropped
	body, _ := json.Marshal(e) // it has only strings, numbers and recent times
	timestamp := strconv.FormatInt(now.Unix(), 10)
	header := http.Header{"Webhook-Id": {e.id}, "Webhook-Timestamp": {timestamp}}
	if key, _ := webhookKey(secret); len(key) > 0 { // the secret was checked when it was read
		header.Set("Webhook-Signature", "v1,"+sign(key, e.id+"."+timestamp+"."+string(body)))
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

// checkAnswer returns an error unless an answer says that the message was accepted.
func (f *format) checkAnswer(status int, body []byte) error {
	switch {
	case status/100 == 3:
		return fmt.Errorf("it redirects with status %d, and redirects are not followed; use the final URL", status)
	case status/100 != 2:
		return fmt.Errorf("it answered with status %d", status)
	case f.codeField == "":
		return nil
	}
	var answer map[string]json.RawMessage
	if json.Unmarshal(body, &answer) != nil || answer[f.codeField] == nil {
		return fmt.Errorf("its answer has no %s; check the URL and the format", f.codeField)
	}
	code, err := strconv.Atoi(string(answer[f.codeField]))
	if err != nil {
		return fmt.Errorf("the %s of its answer is not a number; check the URL and the format", f.codeField)
	}
	if code != 0 {
		return fmt.Errorf("it refused the message with %s %d", f.codeField, code)
	}
	return nil
}
