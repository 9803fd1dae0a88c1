// Command go-v1 drives nacos-sdk-go v1 for the compatibility tests: it reads commands
// from standard input and writes what the SDK reports to standard output, one JSON
// object a line. Arguments: server host, server port, namespace.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"

	"github.com/nacos-group/nacos-sdk-go/clients"
	"github.com/nacos-group/nacos-sdk-go/clients/naming_client"
	"github.com/nacos-group/nacos-sdk-go/common/constant"
	"github.com/nacos-group/nacos-sdk-go/model"
	"github.com/nacos-group/nacos-sdk-go/vo"
)

const sdkPath = "github.com/nacos-group/nacos-sdk-go"

type instance struct {
	Service  string            `json:"service,omitempty"`
	Group    string            `json:"group,omitempty"`
	Cluster  string            `json:"cluster"`
	IP       string            `json:"ip"`
	Port     uint64            `json:"port"`
	Weight   float64           `json:"weight"`
	Enabled  bool              `json:"enabled"`
	Healthy  bool              `json:"healthy"`
	Metadata map[string]string `json:"metadata"`
}

type order struct {
	ID int    `json:"id"`
	Op string `json:"op"`
	instance
	configOrder
}

type answer struct {
	ID    int        `json:"id"`
	Error string     `json:"error,omitempty"`
	Text  string     `json:"text,omitempty"`
	Hosts []instance `json:"hosts"`
}

type change struct {
	Service string     `json:"service"`
	Hosts   []instance `json:"hosts"`
}

// printer writes whole lines; listeners are called on the SDK's goroutines.
type printer struct {
	mu  sync.Mutex
	out *os.File
}

func (p *printer) print(v any) {
	text, err := json.Marshal(v)
	if err != nil {
		fatal(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := p.out.Write(append(text, '\n')); err != nil {
		fatal(err)
	}
}

func fatal(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

func main() {
	out := &printer{out: os.Stdout}
	os.Stdout = os.Stderr // standard output is only for the protocol
	param, err := settings(os.Args[1], os.Args[2], os.Args[3])
	if err != nil {
		fatal(err)
	}
	client, err := clients.NewNamingClient(param)
	if err != nil {
		fatal(err)
	}
	out.print(map[string]string{"ready": "nacos-sdk-go " + version()})
	configs := &configs{param: param, out: out}
	orders := bufio.NewScanner(os.Stdin)
	orders.Buffer(nil, 1<<20)
	for orders.Scan() {
		var o order
		if err := json.Unmarshal(orders.Bytes(), &o); err != nil {
			fatal(err)
		}
		a := answer{ID: o.ID}
		if strings.HasPrefix(o.Op, "config_") {
			err = configs.obey(&o, &a)
		} else {
			err = obey(client, param, &o, &a, out)
		}
		if err != nil {
			a.Error = err.Error()
		}
		out.print(a)
	}
}

func settings(host, port, namespace string) (vo.NacosClientParam, error) {
	// The host may name further servers before the last: a:1,b:2,c
	var servers []constant.ServerConfig
	for address := range strings.SplitSeq(host+":"+port, ",") {
		ip, port, _ := strings.Cut(address, ":")
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return vo.NacosClientParam{}, err
		}
		servers = append(servers, constant.ServerConfig{IpAddr: ip, Port: n, ContextPath: "/nacos", Scheme: "http"})
	}
	dir, err := os.Getwd()
	if err != nil {
		return vo.NacosClientParam{}, err
	}
	return vo.NacosClientParam{
		ClientConfig: &constant.ClientConfig{
			NamespaceId: namespace, TimeoutMs: 5000, NotLoadCacheAtStart: true,
			LogDir: dir + "/log", CacheDir: dir + "/cache", LogLevel: "info",
			Username: os.Getenv("SDK_USERNAME"), Password: os.Getenv("SDK_PASSWORD"),
			AccessKey: os.Getenv("SDK_ACCESS_KEY"), SecretKey: os.Getenv("SDK_SECRET_KEY"),
		},
		ServerConfigs: servers,
	}, nil
}

func obey(c naming_client.INamingClient, param vo.NacosClientParam, o *order, a *answer, out *printer) error {
	switch o.Op {
	case "register":
		return done(c.RegisterInstance(vo.RegisterInstanceParam{
			Ip: o.IP, Port: o.Port, Weight: o.Weight, Enable: o.Enabled, Healthy: true, Metadata: o.Metadata,
			ClusterName: o.Cluster, ServiceName: o.Service, GroupName: o.Group, Ephemeral: true,
		}))
	case "deregister":
		return done(c.DeregisterInstance(vo.DeregisterInstanceParam{
			Ip: o.IP, Port: o.Port, Cluster: o.Cluster, ServiceName: o.Service, GroupName: o.Group, Ephemeral: true,
		}))
	case "update":
		return done(c.UpdateInstance(vo.UpdateInstanceParam{
			Ip: o.IP, Port: o.Port, Weight: o.Weight, Enable: o.Enabled, Metadata: o.Metadata,
			ClusterName: o.Cluster, ServiceName: o.Service, GroupName: o.Group, Ephemeral: true,
		}))
	case "lookup":
		hosts, err := c.SelectAllInstances(vo.SelectAllInstancesParam{ServiceName: o.Service, GroupName: o.Group})
		for _, h := range hosts {
			a.Hosts = append(a.Hosts, shown(h))
		}
		return err
	case "subscribe":
		service := o.Service
		return c.Subscribe(&vo.SubscribeParam{
			ServiceName: o.Service, GroupName: o.Group,
			SubscribeCallback: func(hosts []model.SubscribeService, err error) {
				told := change{Service: service}
				for _, h := range hosts {
					told.Hosts = append(told.Hosts, instance{
						IP: h.Ip, Port: h.Port, Cluster: h.ClusterName, Weight: h.Weight,
						Enabled: h.Enable, Healthy: healthy(h), Metadata: h.Metadata,
					})
				}
				out.print(told) // err only means that the list is empty
			},
		})
	case "config":
		text, err := config(param, o)
		a.Text = text
		return err
	case "status":
		_, err := c.GetAllServicesInfo(vo.GetAllServiceInfoParam{PageNo: 1, PageSize: 10})
		a.Text = "UP"
		return err
	}
	return fmt.Errorf("no order %q", o.Op)
}

// config reads, watches and publishes a configuration. It keeps listening.
func config(param vo.NacosClientParam, o *order) (string, error) {
	c, err := clients.NewConfigClient(param)
	if err != nil {
		return "", err
	}
	content, err := c.GetConfig(vo.ConfigParam{DataId: o.Service, Group: o.Group})
	text := "get: " + content
	if err != nil {
		text = "get: " + err.Error()
	}
	if err := c.ListenConfig(vo.ConfigParam{DataId: o.Service, Group: o.Group, OnChange: func(_, _, _, data string) {
		fmt.Fprintln(os.Stderr, "the listener received", data)
	}}); err != nil {
		return text, err
	}
	ok, err := c.PublishConfig(vo.ConfigParam{DataId: o.Service, Group: o.Group, Content: "a"})
	return fmt.Sprintf("%s; publish: %t %v", text, ok, err), nil
}

func shown(h model.Instance) instance {
	return instance{
		IP: h.Ip, Port: h.Port, Cluster: h.ClusterName, Weight: h.Weight,
		Enabled: h.Enable, Healthy: h.Healthy, Metadata: h.Metadata,
	}
}

// healthy returns the health that a listener gets. Version 1.0.9 has only the field Valid.
func healthy(h model.SubscribeService) bool {
	if field := reflect.ValueOf(h).FieldByName("Healthy"); field.IsValid() {
		return field.Bool()
	}
	return h.Valid
}

func done(ok bool, err error) error {
	if err == nil && !ok {
		return fmt.Errorf("the SDK answered false")
	}
	return err
}

func version() string {
	info, _ := debug.ReadBuildInfo()
	for _, m := range info.Deps {
		if m.Path == sdkPath {
			return m.Version
		}
	}
	return "unknown"
}
