package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/http1"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/rpc"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

const configTimeout = 40 * time.Second

// configConn is a gRPC connection for configurations. It acknowledges all requests of the server.
type configConn struct {
	*rpc.Conn
	noticed chan struct{} // holds a token after a notice
}

func dialConfigs(ctx context.Context, t *target.Target) (*configConn, error) {
	c := &configConn{noticed: make(chan struct{}, 1)}
	var err error
	c.Conn, err = rpc.NewDialer(t.GRPC, configTimeout, nil).Dial(ctx, rpc.Handler{Message: c.handle})
	if err != nil {
		return nil, err
	}
	err = c.Send(payload(grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"source":"sdk","module":"config"}}`))
	// Not every server acknowledges the setup.
	for tries := 0; err == nil; tries++ {
		if _, err = c.ask(payload(grpcv2.HealthCheck, "{}")); err == nil {
			return c, nil
		} else if tries < 100 {
			err = nil
			time.Sleep(10 * time.Millisecond)
		}
	}
	c.Close()
	return nil, err
}

func (c *configConn) handle(conn *rpc.Conn, message []byte) {
	var p grpcv2.Payload
	if p.Unmarshal(message) != nil {
		return
	}
	request, _ := grpcv2.DecodeResponse(p.Body) // for its ID
	// If this fails, so does the next call.
	_ = conn.Send(payload(strings.TrimSuffix(p.Type, "Request")+"Response", fmt.Sprintf(`{"resultCode":200,"requestId":%q}`, request.RequestID)))
	if p.Type == grpcv2.ConfigNotify {
		select {
		case c.noticed <- struct{}{}:
		default:
		}
	}
}

// ask makes a call that must succeed, and returns its JSON, which is valid until the next call.
func (c *configConn) ask(request []byte) ([]byte, error) {
	message, err := c.Call(request)
	if err != nil {
		return nil, err
	}
	var p grpcv2.Payload
	if err := p.Unmarshal(message); err != nil {
		return nil, err
	}
	if !bytes.Contains(p.Body, []byte(`"resultCode":200`)) {
		return nil, fmt.Errorf("%s %.200s", p.Type, p.Body)
	}
	return p.Body, nil
}

func payload(messageType, body string) []byte { return payloadAs("", messageType, body) }

// payloadAs returns a message with the token of a login, unless that is empty. So do the other
// functions that end in As.
func payloadAs(token, messageType, body string) []byte {
	head := grpcv2.Head{Type: messageType, ClientIP: "127.0.0.1", Headers: map[string]string{}}
	if messageType == grpcv2.ConfigQuery {
		head.Headers["notify"] = "true"
	}
	if token != "" {
		head.Headers["accessToken"] = token
	}
	return grpcv2.AppendPayload(nil, &head, []byte(body))
}

func keyMembers(dataID string) string {
	return fmt.Sprintf(`"dataId":%q,"group":%q,"tenant":""`, dataID, group)
}

func queryRequest(dataID string) []byte { return queryAs("", dataID) }

func queryAs(token, dataID string) []byte {
	return payloadAs(token, grpcv2.ConfigQuery, "{"+keyMembers(dataID)+"}")
}

func publishRequest(dataID, content string) []byte { return publishAs("", dataID, content) }

func publishAs(token, dataID, content string) []byte {
	text, _ := json.Marshal(content) // of a string
	return payloadAs(token, grpcv2.ConfigPublish, "{"+keyMembers(dataID)+`,"content":`+string(text)+`,"additionMap":{}}`)
}

func listenRequest(dataID, md5 string) []byte {
	return payload(grpcv2.ConfigListen, `{"listen":true,"configListenContexts":[{`+keyMembers(dataID)+`,"md5":"`+md5+`"}]}`)
}

func getRequest(dataID string) []byte { return getAs("", dataID) }

func getAs(token, dataID string) []byte {
	query := "group=" + group + "&dataId=" + dataID
	if token != "" {
		query += "&accessToken=" + url.QueryEscape(token)
	}
	return []byte("GET /nacos/v1/cs/configs?" + query + " HTTP/1.1\r\nHost: bench\r\n\r\n")
}

func pollRequest(dataID, md5 string) []byte {
	form := "Listening-Configs=" + url.QueryEscape(dataID+"\x02"+group+"\x02"+md5+"\x01")
	return fmt.Appendf(nil, "POST /nacos/v1/cs/configs/listener HTTP/1.1\r\nHost: bench\r\nLong-Pulling-Timeout: 30000\r\n"+
		"Content-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s", len(form), form)
}

// configReader is a connection of either protocol that reads and listens.
type configReader struct {
	query func(dataID string) []byte
	ask   func(request []byte) ([]byte, error)
	// await returns when the content of a configuration no longer has this md5.
	await func(dataID, md5 string) error
	close func()
}

// expect reads a configuration, which must contain mark.
func (r *configReader) expect(dataID, mark string) error {
	answer, err := r.ask(r.query(dataID))
	if err == nil && !bytes.Contains(answer, []byte(mark)) {
		err = fmt.Errorf("a read of %s returned old content", dataID)
	}
	return err
}

func dialReader(ctx context.Context, t *target.Target, p target.Protocol) (*configReader, error) {
	if p == target.GRPC {
		c, err := dialConfigs(ctx, t)
		if err != nil {
			return nil, err
		}
		return &configReader{query: queryRequest, ask: c.ask, close: c.Close, await: func(dataID, md5 string) error {
			if answer, err := c.ask(listenRequest(dataID, md5)); err != nil || bytes.Contains(answer, []byte(dataID)) {
				return err
			}
			select {
			case <-c.noticed:
				return nil
			case <-time.After(configTimeout):
				return fmt.Errorf("no notice within %v", configTimeout)
			}
		}}, nil
	}
	c, err := http1.Dial(ctx, t.HTTP, configTimeout, nil)
	if err != nil {
		return nil, err
	}
	ask := func(request []byte) ([]byte, error) {
		status, body, err := c.Do(request)
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("status %d: %.200s", status, body)
		}
		return body, err
	}
	return &configReader{query: getRequest, ask: ask, close: c.Close, await: func(dataID, md5 string) error {
		_, err := ask(pollRequest(dataID, md5))
		return err
	}}, nil
}
