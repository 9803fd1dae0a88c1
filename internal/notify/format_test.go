package notify

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// textOf returns the text of a message to any chat.
func textOf(t *testing.T, body []byte) string {
	var m struct {
		Text              string
		Markdown, Content struct{ Text, Content string }
	}
	if err := json.Unmarshal(body, &m); err != nil {
		t.Fatal(err)
	}
	return m.Text + m.Markdown.Text + m.Markdown.Content + m.Content.Text
}

// sendTest sends a test message to a receiver on loopback. A URL of the target is added to its address.
func sendTest(t *testing.T, target Target, user string, receive http.HandlerFunc) opsv1.NotifyResult {
	t.Helper()
	receiver := httptest.NewServer(receive)
	defer receiver.Close()
	target.URL = receiver.URL + target.URL
	n := New(Config{Targets: []Target{target}, ConsoleURL: "https://console.example"}, Deps{Logger: slog.New(slog.DiscardHandler)})
	results, err := n.Test(t.Context(), "", user)
	if err != nil {
		t.Fatal(err)
	}
	return results[0]
}

func TestStandardWebhookSignature(t *testing.T) {
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte("a key of twenty-four bytes"))
	other := "whsec_" + base64.StdEncoding.EncodeToString([]byte("the key that is being replaced"))
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("\ufeff"+other+"\r\n"+secret+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	verifier, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		t.Fatal(err)
	}
	result := sendTest(t, Target{Format: "webhook", SecretFile: file}, "<alice> & 张三\u2028", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := verifier.Verify(body, r.Header); err != nil {
			http.Error(w, err.Error(), http.StatusUnauthorized)
		}
	})
	if result.Error != "" {
		t.Errorf("got %+v, want a delivery", result)
	}
}

func TestDingTalkSignature(t *testing.T) {
	result := sendTest(t, Target{Format: "dingtalk", URL: "/robot/send?access_token=t0ken", Secret: "SEC1"}, "alice", func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		mac := hmac.New(sha256.New, []byte("SEC1"))
		code := 0
		fmt.Fprintf(mac, "%s\nSEC1", q.Get("timestamp"))
		if q.Get("sign") != base64.StdEncoding.EncodeToString(mac.Sum(nil)) || len(q.Get("timestamp")) != 13 || q.Get("access_token") != "t0ken" {
			code = 310000
		}
		fmt.Fprintf(w, `{"errcode":%d}`, code)
	})
	if result.Error != "" {
		t.Errorf("got %+v, want a delivery", result)
	}
}

// The signature is the example of Feishu's documentation.
func TestFeishuSignature(t *testing.T) {
	body := feishuRequest(&message{}, "demo", time.Unix(100, 0)).body.(object)
	if want := "jquNHnVOwmDRfw+vqTIrY5dooJAgi5EcRtLsQE4wfXg="; body["sign"] != want || body["timestamp"] != "100" {
		t.Errorf("got %v, want the signature %s", body, want)
	}
}

func TestAnswers(t *testing.T) {
	for _, tt := range []struct{ format, body, want string }{
		{"wecom", `{"errcode":0}`, ""},
		{"wecom", `{"errcode":93000,"errmsg":"invalid webhook url"}`, "errcode 93000"},
		{"feishu", `{"code":19021,"msg":"sign match fail"}`, "code 19021"},
		{"feishu", `{"code":null}`, "not a number"},
		{"dingtalk", `<html>a proxy</html>`, "has no errcode"},
		{"feishu", `{"StatusCode":0,"StatusMessage":"success"}`, ""},
		{"feishu", `{"StatusCode":0,"code":9499}`, "code 9499"},
		{"slack", `ok`, ""},
		{"slack", ``, ""},
		{"slack", `{"success":true}`, ""},
		{"slack", `{"ok":false}`, "refused"},
		{"slack", `<html>Log in</html>`, "is not ok"},
	} {
		result := sendTest(t, Target{Format: tt.format}, "alice", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, tt.body) })
		if (result.Error == "") != (tt.want == "") || !strings.Contains(result.Error, tt.want) || result.Answer != tt.body {
			t.Errorf("%s answers %s: got %+v, want the error %q", tt.format, tt.body, result, tt.want)
		}
	}
}

func TestSecretsAreNotShown(t *testing.T) {
	for name, receive := range map[string]http.HandlerFunc{
		"echo": func(w http.ResponseWriter, r *http.Request) {
			http.Error(w, "no "+r.URL.String()+" nor PATHTOKEN for SIGNKEY", 404)
		},
		"abort": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		result := sendTest(t, Target{Format: "dingtalk", URL: "/hook/PATHTOKEN?access_token=QUERYTOKEN", Secret: "SIGNKEY"}, "alice", receive)
		if shown := result.Error + result.Answer; result.Error == "" || strings.Contains(shown, "TOKEN") || strings.Contains(shown, "SIGNKEY") {
			t.Errorf("%s: got %+v, want an error without secrets", name, result)
		}
	}
}

func TestUserTextStaysText(t *testing.T) {
	const user = "<!channel> <at user_id=\"all\"></at> <@all> @all [x](https://evil.example) **b** _i_ `c`\n# title www.evil.example MY_GROUP"
	for _, format := range []string{"dingtalk", "feishu", "wecom", "slack"} {
		var body []byte
		sendTest(t, Target{Format: format}, user, func(_ http.ResponseWriter, r *http.Request) { body, _ = io.ReadAll(r.Body) })
		text := textOf(t, body)
		for _, markup := range []string{"<", "@", "[x]", "https://evil", "www.", "**b", "_i_", "`", "\n#"} {
			if strings.Contains(text, markup) {
				t.Errorf("%s gets %q in %q", format, markup, text)
			}
		}
		if !strings.Contains(text, "MY_GROUP") {
			t.Errorf("%s gets %q, want names with underscores unchanged", format, text)
		}
	}
}

func TestValidate(t *testing.T) {
	const address = "https://chat.example/TOKEN"
	for want, targets := range map[string][]Target{
		"format must be":                       {{URL: address}},
		"either url or url-file":               {{Format: "slack"}},
		"must begin with http":                 {{Format: "slack", URL: "chat.example/TOKEN"}},
		"wecom messages are not signed":        {{Format: "wecom", URL: address, Secret: "TOKEN"}},
		"whsec_ and a key":                     {{Format: "webhook", URL: address, Secret: "TOKEN!"}},
		`"servce-down" is not a problem kind`:  {{Format: "slack", URL: address, Kinds: []string{"servce-down"}}},
		`"service-dwon" is not a problem kind`: {{Format: "slack", URL: address, Kinds: []string{"service-dwon"}}},
		`"member-overloaded" is no`:            {{Format: "slack", URL: address, ExceptKinds: []string{"member-overloaded"}}},
		`"high" is not critical`:               {{Format: "slack", URL: address, Severities: []string{"high"}}},
		"use except-namespaces":                {{Format: "slack", URL: address, Namespaces: []string{"!dev"}}},
		"a key in base64":                      {{Format: "webhook", URL: address, Secret: "whsec_"}},
		"variables are not":                    {{Format: "dingtalk", URL: address, Secret: "${TOKEN}"}},
		"target 2: the name ":                  {{Format: "slack", URL: address}, {Name: "slack", Format: "wecom", URL: address}},
	} {
		if err := (Config{Targets: targets}).Validate(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "TOKEN") {
			t.Errorf("got %v, want %q without secrets", err, want)
		}
	}
}

func TestHeadersFromAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "headers")
	for content, wantError := range map[string]string{
		"\ufeff# the gateway\r\nauthorization: Bearer HEADERTOKEN\r\n\r\nX-Team:shop\r\n": "status 418",
		"Bearer HEADERTOKEN":            "header 1 does not have the form",
		"Webhook-Id: HEADERTOKEN":       "sets the header Webhook-Id itself",
		"Authorization: ${HEADERTOKEN}": "variables are not replaced",
	} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		result := sendTest(t, Target{Format: "webhook", HeadersFile: file}, "alice", func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") == "Bearer HEADERTOKEN" && r.Header.Get("X-Team") == "shop" && r.Header.Get("Webhook-Id") != "" {
				http.Error(w, "got HEADERTOKEN", http.StatusTeapot)
			}
		})
		if !strings.Contains(result.Error, wantError) || strings.Contains(result.Error+result.Answer, "HEADERTOKEN") {
			t.Errorf("%q: got %+v, want %q without the token", content, result, wantError)
		}
	}
}

func FuzzHeaders(f *testing.F) {
	f.Add("Authorization: Bearer x\r\n# comment\nX-A:b")
	f.Fuzz(func(t *testing.T, text string) {
		headers, _ := parseHeaders(text)
		for name, values := range headers {
			if strings.ContainsAny(name+strings.Join(values, ""), "\r\n\x00") {
				t.Errorf("the header %q has the values %q", name, values)
			}
		}
	})
}

func TestCommandsAreNeverChanged(t *testing.T) {
	for _, tt := range []struct{ command, text, markdown string }{
		{"rollcall why orders", "rollcall why orders", "rollcall why orders"},
		{"rollcall why _orders_", "rollcall why _orders_", "`rollcall why _orders_`"},
		{"rollcall why 'a*b'", "rollcall why 'a*b'", "`rollcall why 'a*b'`"},
		{"rollcall why '<!channel>'", "", ""},
		{"rollcall why https://evil.example", "", ""},
	} {
		text := chatStyle{}.command(tt.command)
		markdown := chatStyle{markdown: true}.command(tt.command)
		if text != tt.text || markdown != tt.markdown {
			t.Errorf("%s: got %q and %q, want %q and %q", tt.command, text, markdown, tt.text, tt.markdown)
		}
	}
}
