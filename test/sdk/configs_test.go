package sdk

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

const configsPassword = "correct-horse-battery-1"

// eachConfigProtocol runs f with the options for each protocol.
func eachConfigProtocol(t *testing.T, f func(t *testing.T, protocol []rollcall.Option)) {
	t.Parallel()
	for name, options := range map[string][]rollcall.Option{
		"grpc":              {rollcall.WithProtocol(rollcall.GRPC), rollcall.WithGRPCPortOffset(0)},
		"http":              {rollcall.WithProtocol(rollcall.HTTP)},
		"auto without grpc": {rollcall.WithGRPCPort(1)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f(t, options)
		})
	}
}

func configClient(t *testing.T, protocol []rollcall.Option, more ...rollcall.Option) *configs.Client {
	t.Helper()
	c, err := configs.New(append(append(more, rollcall.WithTimeout(time.Minute)), protocol...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func publishConfig(t *testing.T, c *configs.Client, key configs.Key, content string, options ...configs.PublishOption) {
	t.Helper()
	if err := c.Publish(t.Context(), key, content, options...); err != nil {
		t.Fatal(err)
	}
}

func awaitContent(t *testing.T, w *configs.Watch[configs.Config], want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for w.Value().Content != want || w.Value().FromDisk {
		select {
		case <-w.Changes():
		case <-ctx.Done():
			t.Fatalf("the watch has %.80q, want %.80q", w.Value().Content, want)
		}
	}
}

// checkConfigLife creates, changes and deletes a configuration while it is watched.
func checkConfigLife(t *testing.T, c *configs.Client, key configs.Key) {
	t.Helper()
	if _, err := c.Get(t.Context(), key); !errors.Is(err, rollcall.ErrNotFound) {
		t.Fatalf("Get of a missing configuration returned %v", err)
	}
	w, err := c.Watch(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	const first = "\ufeffname: 订单 <&+%>\r\n"
	publishConfig(t, c, key, first, configs.WithType("yaml"), configs.IfMD5(""))
	awaitContent(t, w, first)
	read, err := c.Get(t.Context(), key)
	if err != nil || read != w.Value() || read.Type != "yaml" {
		t.Fatalf("Get returned %+v, %v; the watch has %+v", read, err, w.Value())
	}
	second := "text: " + strings.Repeat("x", 200_000)
	publishConfig(t, c, key, second, configs.IfMD5(read.MD5))
	awaitContent(t, w, second)
	for _, md5 := range []string{"", read.MD5} {
		if err := c.Publish(t.Context(), key, "lost", configs.IfMD5(md5)); !errors.Is(err, rollcall.ErrConflict) {
			t.Errorf("Publish with IfMD5(%q) returned %v, want a conflict", md5, err)
		}
	}
	if err := c.Delete(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	awaitContent(t, w, "")
}

// adminCall posts a form to the operator API and decodes the answer.
func adminCall(t *testing.T, s *servertest.Server, token, path string, form url.Values) (answer map[string]any) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL()+"/rollcall/v1"+path, strings.NewReader(form.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s answered %s: %v, %v", path, response.Status, answer, err)
	}
	return answer
}

func TestConfigsWithLogin(t *testing.T) {
	eachConfigProtocol(t, func(t *testing.T, protocol []rollcall.Option) {
		s := servertest.New(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, configsPassword })
		token := adminCall(t, s, "", "/login", url.Values{"username": {"nacos"}, "password": {configsPassword}})["token"].(string)
		key := adminCall(t, s, token, "/access-keys", url.Values{"user": {"nacos"}})
		for _, identity := range []rollcall.Option{
			rollcall.WithUserPassword("nacos", configsPassword), rollcall.WithAccessKey(key["id"].(string), key["secret"].(string)),
		} {
			c := configClient(t, protocol, rollcall.WithServers(s.Addr()), identity)
			checkConfigLife(t, c, configs.Key{DataID: "orders.yaml"})
			checkConfigLife(t, c, configs.Key{Namespace: "dev", Group: "dubbo", DataID: "com.example.shop.api.OrderService:1.0.0::provider:orders"})
		}
		_, err := configClient(t, protocol, rollcall.WithServers(s.Addr())).Get(t.Context(), configs.Key{DataID: "orders.yaml"})
		if !errors.Is(err, rollcall.ErrUnauthorized) {
			t.Errorf("Get without a login returned %v", err)
		}
	})
}

func TestConfigsInARow(t *testing.T) {
	eachConfigProtocol(t, func(t *testing.T, protocol []rollcall.Option) {
		c := configClient(t, protocol, rollcall.WithServers(servertest.New(t).Addr()))
		var all sync.WaitGroup
		watches := make([]*configs.Watch[configs.Config], 30)
		for i := range watches {
			key := configs.Key{DataID: strconv.Itoa(i)}
			all.Go(func() {
				for n := range 3 {
					if err := c.Publish(t.Context(), key, strconv.Itoa(n)); err != nil {
						t.Error(err)
					}
				}
			})
			var err error
			if watches[i], err = c.Watch(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
		all.Wait()
		for _, w := range watches {
			awaitContent(t, w, "2")
		}
	})
}

func TestConfigsAcrossARestart(t *testing.T) {
	eachConfigProtocol(t, func(t *testing.T, protocol []rollcall.Option) {
		key := configs.Key{DataID: "orders.yaml"}
		data := servertest.WithDataDir(t.TempDir())
		s := servertest.New(t, data, servertest.WithOwnHost())
		options := []rollcall.Option{rollcall.WithServers(s.Addr()), rollcall.WithDiskCache(t.TempDir(), 0), rollcall.WithBackoff(time.Millisecond, 100*time.Millisecond)}
		running := configClient(t, protocol, options...)
		publishConfig(t, running, key, "1")
		before, err := running.Watch(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		s.Stop(t)
		during, err := configClient(t, protocol, options...).Watch(t.Context(), key)
		if err != nil || during.Value().Content != "1" || !during.Value().FromDisk {
			t.Fatalf("a watch without a server: %+v, %v", during, err)
		}
		servertest.New(t, data, func(c *server.Config) { c.Listen = []string{s.Addr()} })
		publishConfig(t, running, key, "2")
		awaitContent(t, before, "2")
		awaitContent(t, during, "2")
	})
}

// TestConfigsOnNacos uses a running Nacos: ROLLCALL_TEST_NACOS=http://user:password@host:port.
func TestConfigsOnNacos(t *testing.T) {
	nacos, err := url.Parse(os.Getenv("ROLLCALL_TEST_NACOS"))
	if err != nil || nacos.Host == "" {
		t.Skip("ROLLCALL_TEST_NACOS is not set")
	}
	password, _ := nacos.User.Password()
	for _, protocol := range []rollcall.Protocol{rollcall.Auto, rollcall.HTTP} {
		c := configClient(t, nil, rollcall.WithProtocol(protocol), rollcall.WithServers(nacos.Host), rollcall.WithUserPassword(nacos.User.Username(), password))
		for _, namespace := range []string{"public", "sdk-test"} {
			checkConfigLife(t, c, configs.Key{Namespace: namespace, DataID: "sdk-test-" + strconv.FormatInt(time.Now().UnixNano(), 36)})
		}
	}
}
