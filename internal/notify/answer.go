package notify

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
)

// fault says what an answer means for the next attempt.
type fault int

const (
	// faultTarget: the target takes no message now. This also covers a request without an answer.
	faultTarget fault = iota
	// faultMessage: the target may take another message, or this one with less text.
	faultMessage
	// faultQuota: the messages of the month are used up.
	faultQuota
	// faultGone: the receiver wants no more requests.
	faultGone
)

// answerError is an answer that does not accept a message.
type answerError struct {
	fault fault
	text  string
}

func (e *answerError) Error() string { return e.text }

func faultOf(err error) fault {
	if answer, ok := errors.AsType[*answerError](err); ok {
		return answer.fault
	}
	return faultTarget
}

// checkAnswer returns an error unless an answer says that the message was accepted.
func (f *format) checkAnswer(status int, body []byte) error {
	text := fmt.Sprintf("the receiver answered with status %d", status)
	switch {
	case status/100 == 3:
		return fmt.Errorf("the receiver redirects with status %d, and redirects are not followed; use the final URL", status)
	case status == http.StatusGone:
		return &answerError{faultGone, text}
	// A firewall for web applications refuses a text with 403 or 451.
	case slices.Contains([]int{400, 403, 413, 422, 451}, status):
		return &answerError{faultMessage, text}
	case status/100 != 2:
		return errors.New(text)
	case f.checkBody == nil:
		return nil
	}
	return f.checkBody(body)
}

// The chats publish no complete lists of the codes that refuse a text. So these lists have the codes that
// concern all messages, such as a wrong token or too many requests, and any other code may be a refusal.
var (
	dingTalkFaults = map[int]fault{
		-1: faultTarget, 90030: faultQuota, 130101: faultTarget, 300001: faultTarget, 300005: faultTarget, 310000: faultTarget,
		400013: faultTarget, 400101: faultTarget, 400102: faultTarget, 400106: faultTarget, 410100: faultTarget, 660026: faultTarget,
	}
	feishuFaults = map[int]fault{9499: faultTarget, 11232: faultTarget, 19001: faultTarget, 19021: faultTarget, 19022: faultTarget, 19024: faultTarget}
	weComFaults  = map[int]fault{-1: faultTarget, 45009: faultTarget, 93000: faultTarget}
)

func checkDingTalk(body []byte) error { return checkCode(body, dingTalkFaults, "errcode") }
func checkWeCom(body []byte) error    { return checkCode(body, weComFaults, "errcode") }

// checkFeishu also accepts the older answer, which has only StatusCode.
func checkFeishu(body []byte) error { return checkCode(body, feishuFaults, "code", "StatusCode") }

// checkCode returns an error unless the first of the fields that the body has is 0.
func checkCode(body []byte, faults map[int]fault, fields ...string) error {
	var answer map[string]json.RawMessage
	_ = json.Unmarshal(body, &answer) // another body has no fields
	i := slices.IndexFunc(fields, func(field string) bool { return answer[field] != nil })
	if i < 0 {
		return fmt.Errorf("the receiver's answer has no %s; check the URL and the format", fields[0])
	}
	code, err := strconv.Atoi(string(answer[fields[i]]))
	if err != nil {
		return fmt.Errorf("the %s of the receiver's answer is not a number; check the URL and the format", fields[i])
	}
	if code == 0 {
		return nil
	}
	meaning, known := faults[code]
	if !known {
		meaning = faultMessage
	}
	return &answerError{meaning, fmt.Sprintf("the receiver refused the message with %s %d", fields[i], code)}
}

// checkSlack accepts Slack's "ok". Other chats with its format answer with nothing, or with JSON.
func checkSlack(body []byte) error {
	body = bytes.TrimSpace(body)
	if len(body) == 0 || bytes.EqualFold(body, []byte("ok")) {
		return nil
	}
	answer := struct{ OK, Success bool }{true, true}
	if json.Unmarshal(body, &answer) != nil {
		return errors.New("the receiver's answer is not ok; check the URL and the format")
	}
	if !answer.OK || !answer.Success {
		return &answerError{faultMessage, "the receiver refused the message"}
	}
	return nil
}
