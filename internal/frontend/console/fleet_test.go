//go:build integration

package console_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// The namespaces of the fleet. Nacos gives them such IDs.
const (
	production = "47dbb331-aa5c-4f0e-9d27-6c1b8e30f5a2"
	staging    = "b80f6c1e-2d94-47a3-8be5-0a9c73d1e648"
)

const (
	dubboService = "providers:com.example.shop.fulfilment.api.WarehouseReservationService:1.0.0:east"
	longIPv4     = "192.168.100.101"
	longIPv6     = "2001:db8:85a3:8d31:1319:8a2e:4370:7348"
)

// fleet is a cluster of three members with logins, and the services, clients and configurations
// of an online shop. Its users have the same password: nacos is the administrator, alice may
// write in production and staging, and fiona may read the group FINANCE of production.
type fleet struct {
	t       testing.TB
	host    string // a loopback address for the members and for probed instances
	members []*servertest.Server
	tokens  map[string]string   // by user
	stops   map[string][]func() // of the processes of the mall, by application
	clients int
	running sync.WaitGroup
}

func newFleet(t testing.TB, host string, options ...servertest.Option) *fleet {
	t.Helper()
	f := &fleet{t: t, host: host, tokens: map[string]string{}}
	f.startMembers(options...)
	t.Cleanup(f.running.Wait)
	f.addAccounts()
	f.addConfigs()
	f.addServices()
	return f
}

func (f *fleet) url() string { return f.members[0].URL() }

// listen opens a port that is closed at the end of the test.
func (f *fleet) listen() net.Listener {
	l, err := new(net.ListenConfig).Listen(f.t.Context(), "tcp", f.host+":0")
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { l.Close() })
	return l
}

func (f *fleet) closedPort() string {
	l := f.listen()
	defer l.Close()
	return l.Addr().String()
}

func (f *fleet) startMembers(options ...servertest.Option) {
	f.members = servertest.NewCluster(f.t, 3, append(options, func(c *server.Config) {
		c.Listen = []string{f.host + ":0"}
		c.Auth.Enabled = true
		c.Auth.AdminPassword = password
		c.GRPC.ProbeAfter = time.Hour // the clients do not reconnect
	})...)
}

// try sends a request of a user to the first member.
func (f *fleet) try(user, method, path string, query url.Values, body string) (status int, answer string) {
	req, err := http.NewRequestWithContext(f.t.Context(), method, f.url()+path+"?"+query.Encode(), strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	req.Header.Set("User-Agent", "Nacos-Java-Client:v1.4.7")
	if token := f.tokens[user]; token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

// send sends a request that must succeed. It waits for a leader, which a busy machine can lose.
// A change that was answered with 503 may have been applied, and its repetition then conflicts with it.
func (f *fleet) send(user, method, path, body string, pairs ...string) string {
	f.t.Helper()
	retry := time.NewTicker(100 * time.Millisecond)
	defer retry.Stop()
	isRepeated := false
	for deadline := time.Now().Add(patience); ; <-retry.C {
		status, answer := f.try(user, method, path, form(pairs...), body)
		if status == http.StatusOK || isRepeated && status == http.StatusConflict {
			return answer
		}
		isRepeated = true
		if status != http.StatusServiceUnavailable || time.Now().After(deadline) {
			f.t.Fatalf("%s %s %v: %d %s", method, path, pairs, status, answer)
		}
	}
}

// operate calls the operator API as the administrator.
func (f *fleet) operate(method, path string, pairs ...string) string {
	f.t.Helper()
	return f.send("nacos", method, "/rollcall/v1"+path, "", pairs...)
}

func form(pairs ...string) url.Values {
	values := url.Values{}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		values.Add(name, value)
	}
	return values
}

func (f *fleet) login(user string) {
	var login opsv1.Login
	if err := json.Unmarshal([]byte(f.send("", "POST", "/rollcall/v1/login", "", "username="+user, "password="+password)), &login); err != nil {
		f.t.Fatal(err)
	}
	f.tokens[user] = login.Token
}

func (f *fleet) addAccounts() {
	f.login("nacos")
	f.operate("POST", "/namespaces", "id="+production, "name=production", "description=Serves customers")
	f.operate("POST", "/namespaces", "id="+staging, "name=staging", "description=The next release")
	for user, role := range map[string]string{"alice": "developers", "fiona": "finance"} {
		f.operate("POST", "/users", "name="+user, "password="+password)
		f.operate("POST", "/roles", "user="+user, "role="+role)
	}
	f.operate("POST", "/permissions", "role=developers", "action=rw", "resource="+production+":*:*")
	f.operate("POST", "/permissions", "role=developers", "action=rw", "resource="+staging+":*:*")
	f.operate("POST", "/permissions", "role=finance", "action=r", "resource="+production+":FINANCE:*")
	f.operate("POST", "/tokens", "name=deploy", "ttl=720h", "grant=rw "+staging+":*:*")
	f.login("alice")
}

// publish publishes a configuration as alice.
func (f *fleet) publish(namespace, dataID, content string, pairs ...string) {
	f.t.Helper()
	f.send("alice", "PUT", "/rollcall/v1/config", content, append(pairs, "namespace="+namespace, "dataId="+dataID)...)
}

const ordersYAML = `server:
  port: 8080
  shutdown: graceful

spring:
  datasource:
    url: jdbc:mysql://mysql-orders:3306/orders
    hikari:
      maximum-pool-size: 20
      connection-timeout: 3000

# Calls of other services
orders:
  payment-timeout: 30s
  retries: 2
  reserve-stock: true
  currencies: [CNY, EUR, USD]

logging:
  level:
    com.example.shop: INFO
`

func (f *fleet) addConfigs() {
	const about = "description=Database pool and timeouts"
	f.publish(production, "order-service.yaml", strings.NewReplacer("size: 20", "size: 10", "30s", "10s").Replace(ordersYAML), "message=First version", "app=order-service", about)
	f.publish(production, "order-service.yaml", strings.Replace(ordersYAML, "30s", "10s", 1), "message=More connections for the sale")
	f.publish(production, "order-service.yaml", ordersYAML, "message=The bank answers slowly at night")
	f.publish(staging, "order-service.yaml", strings.Replace(ordersYAML, "INFO", "DEBUG", 1), "app=order-service", about)
	f.publish(staging, "recommendations.toml", "[model]\nname = \"similar-items\"\nresults = 12\n", "message=Try the new model")
	for _, namespace := range []string{production, staging} {
		f.publish(namespace, "application.properties", "# 公共配置\nmanagement.endpoints.web.exposure.include=health,prometheus\nfeign.client.timeout=5000\n", "description=Shared by all applications")
		f.publish(namespace, "gateway-routes.json", "[\n  {\"id\": \"orders\", \"uri\": \"lb://order-service\", \"timeout\": 3000}\n]\n", "app=api-gateway", "message=Route orders")
	}
	f.publish(production, "logback.xml", "<configuration>\n  <root level=\"INFO\"/>\n</configuration>\n")
	f.publish(production, "payment-service.yaml", "fees:\n  card: 0.012\n  wallet: 0.006\n", "group=FINANCE", "app=payment-service", "message=Fees of the new contract")
	f.publish(production, "com.example.shop.fulfilment.api.WarehouseReservationService:1.0.0:east.condition-router", "enabled: true\nconditions:\n  - method=reserve => region=east\n", "group=dubbo", "type=yaml")
	f.publish(production, "feature-flags.json", "{\n  \"oneClickCheckout\": false\n}\n", "app=cart-service")
	f.send("alice", "PUT", "/rollcall/v1/config/gray", "{\n  \"oneClickCheckout\": true\n}\n",
		"namespace="+production, "dataId=feature-flags.json", "addresses=10.20.3.11", "message=One-click checkout on one machine")
}

func (f *fleet) addServices() {
	calls := func(services ...string) []string { return services }
	for n, a := range []struct {
		application
		copies int
	}{
		{application{name: "api-gateway", version: "4.1.0", calls: calls("order-service", "cart-service", "user-service"), configs: calls("gateway-routes.json")}, 2},
		{application{name: "cart-service", version: "1.9.2", calls: calls("order-service", "inventory-service"), configs: calls("feature-flags.json")}, 3},
		{application{name: "payment-service", group: "FINANCE", version: "3.0.4", calls: calls("order-service")}, 2},
		{application{name: "user-service", version: "2.2.0"}, 2},
	} {
		for i := range a.copies {
			a.namespace = production
			a.ip = fmt.Sprintf("10.20.%d.%d", 2+n, 11+i)
			f.connect(a.application)
		}
	}
	f.connect(application{namespace: staging, name: "order-service", version: "2.5.0", ip: "10.30.1.11", configs: calls("order-service.yaml")})

	// A rollout: two of six instances are replaced. One of the others does not fetch configurations.
	orders := application{namespace: production, name: "order-service", version: "2.4.1", calls: calls("inventory-service", "user-service", "sms-sender", dubboService), configs: calls("order-service.yaml")}
	var old []func()
	for i := range 6 {
		orders.ip = fmt.Sprint("10.20.1.", 11+i)
		orders.stuck = i == 5
		old = append(old, f.connect(orders))
	}
	for i := range 2 {
		orders.ip = fmt.Sprint("10.20.1.", 21+i)
		orders.version = "2.5.0"
		orders.stuck = false
		f.connect(orders)
		old[i]()
	}

	dubbo := `metadata={"application":"warehouse","revision":"1.8.3","side":"provider","methods":"reserve,release,confirm","dubbo":"2.0.2"}`
	for _, ip := range []string{longIPv4, longIPv6} {
		f.beat("serviceName="+dubboService, "ip="+ip, "port=20880", "clusterName=hangzhou-b", dubbo)
	}
	f.beat("serviceName=providers:com.example.shop.fulfilment.api.ShipmentTrackingService:1.0.0:east", "ip="+longIPv4, "port=20880", dubbo)
	for i := range 7 {
		f.beat("serviceName=inventory-service", fmt.Sprint("ip=10.20.8.", 11+i), "port=8080", `metadata={"version":"5.2.0"}`)
	}
	const silent = `metadata={"version":"5.2.0","preserved.ip.delete.timeout":"86400000"}`
	f.register("serviceName=inventory-service", "ip=10.20.8.18", "port=8080", "healthy=false", silent)
	f.register("serviceName=sms-sender", "ip=10.20.9.11", "port=8080", "healthy=false", silent)
	f.register("serviceName=sms-sender", "ip=10.20.9.12", "port=8080", "healthy=false", silent)
	for _, address := range []string{f.listen().Addr().String(), f.closedPort()} {
		f.register("serviceName=mysql-orders", "ip="+f.host, "port="+strings.TrimPrefix(address, f.host+":"), "ephemeral=false")
	}
	f.operate("PATCH", "/instances", "namespace="+production, "service=inventory-service", "instance=10.20.8.12:8080", "weight=2")
}

// register registers an instance in production as a client of 1.x.
func (f *fleet) register(pairs ...string) {
	f.t.Helper()
	f.send("alice", "POST", "/nacos/v1/ns/instance", "", append(pairs, "namespaceId="+production)...)
}

// beat registers an instance and sends its heartbeats until the test ends.
func (f *fleet) beat(pairs ...string) {
	f.t.Helper()
	f.register(pairs...)
	query := form(append(pairs, "namespaceId="+production)...)
	f.running.Go(func() {
		tick := time.NewTicker(4 * time.Second)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				if _, answer := f.try("alice", "PUT", "/nacos/v1/ns/instance/beat", query, ""); strings.Contains(answer, "20404") {
					f.try("alice", "POST", "/nacos/v1/ns/instance", query, "") // it has expired on a busy machine
				}
			case <-f.t.Context().Done():
				return
			}
		}
	})
}
