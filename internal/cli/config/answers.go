package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// maxAnswer is how much of the answer of a checked URL is read, in bytes.
const maxAnswer = 1 << 20

// checkTexts is the value of --check-text. Each text belongs to the --check-url before it.
type checkTexts struct {
	urls  *[]string // the values of --check-url so far
	byURL map[string][]string
}

func (c *checkTexts) String() string { return "" }
func (c *checkTexts) Type() string   { return "stringArray" }

func (c *checkTexts) Set(text string) error {
	switch {
	case len(*c.urls) == 0:
		return errors.New("put this flag after the --check-url that it applies to")
	case text == "":
		return errors.New("the text is empty; give a text, or omit the flag")
	}
	template := (*c.urls)[len(*c.urls)-1]
	c.byURL[template] = append(c.byURL[template], text)
	return nil
}

// words returns the flags --check-url, each followed by its texts.
func (c *checkTexts) words() (words []string) {
	for _, template := range *c.urls {
		words = append(words, "--check-url", template)
		for _, text := range c.byURL[template] {
			words = append(words, "--check-text", text)
		}
	}
	return words
}

// checkBody returns an error if the body of an answer with a status of 2xx shows a failure.
//
// Many frameworks send errors with the status 200, and put the real one into the member "code". So without texts, a code
// from 400 to 599 fails, and a URL that has answered with the code 0 or 200 must go on doing so.
func (t *checkTarget) checkBody(body []byte) error {
	for _, text := range t.texts {
		if !bytes.Contains(body, []byte(text)) {
			return fmt.Errorf("the response does not contain %q", text)
		}
	}
	if len(t.texts) > 0 {
		return nil
	}
	var answer struct{ Code json.RawMessage }
	_ = json.Unmarshal(body, &answer) // another body has no code
	switch code := strings.Trim(string(answer.Code), `"`); {
	case code == "0" || code == "200":
		t.goodCode = code
	case code != "" && t.goodCode != "":
		return fmt.Errorf("the code in the response is %.20q instead of %q", code, t.goodCode)
	case isErrorStatus(code):
		return fmt.Errorf("the response has the error code %.20q; if this response is healthy, specify the expected text with --check-text", code)
	default:
		t.unclearCode = code
	}
	return nil
}

func isErrorStatus(code string) bool {
	status, err := strconv.Atoi(code)
	return err == nil && status >= 400 && status <= 599
}
