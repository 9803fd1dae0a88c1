package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime/pprof"
	"strings"
	"sync"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/naming_client"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

// crowd is many naming clients in one process. Each has its own connection.
type crowd []*provider

// provider is a client that registers the instances of one IP address.
type provider struct {
	ip     string
	naming naming_client.INamingClient
	err    error
}

// add starts a provider for each IP address of instances, and waits until all have registered.
func (c *crowd) add(param vo.NacosClientParam, instances []instance) (err error) {
	byIP := map[string][]instance{}
	for _, inst := range instances {
		byIP[inst.IP] = append(byIP[inst.IP], inst)
	}
	var starts sync.WaitGroup
	for ip, own := range byIP {
		p := &provider{ip: ip}
		*c = append(*c, p)
		// The SDK's goroutines inherit the label, so a goroutine dump shows whose they are.
		pprof.Do(context.Background(), pprof.Labels("provider", ip), func(context.Context) {
			starts.Go(func() { p.err = p.start(param, own) })
		})
	}
	starts.Wait()
	for _, p := range *c {
		err = errors.Join(err, p.err)
	}
	return err
}

func (p *provider) start(param vo.NacosClientParam, instances []instance) (err error) {
	if p.naming, err = clients.NewNamingClient(param); err != nil {
		return err
	}
	for _, inst := range instances {
		o := order{instance: inst}
		for range 10 { // a call can time out on a busy machine
			if err = done(p.naming.RegisterInstance(o.wanted(inst))); err == nil {
				break
			}
		}
		if err != nil {
			return fmt.Errorf("register %s in %s: %w", inst.IP, inst.Service, err)
		}
	}
	return nil
}

// logName returns the random name with which the SDK logs the connections of the provider. The SDK does not export it.
func (p *provider) logName() string {
	v := reflect.ValueOf(p.naming)
	for _, field := range []string{"serviceProxy", "grpcClientProxy", "rpcClient", "name"} {
		for v.Kind() != reflect.Struct {
			v = v.Elem()
		}
		v = v.FieldByName(field)
	}
	return v.String()
}

// state writes the file goroutines.txt, and returns a JSON object that describes each provider by its IP address.
func (c *crowd) state() (string, error) {
	var dump bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&dump, 1); err != nil {
		return "", err
	}
	stacks := map[string]string{}
	for stack := range strings.SplitSeq(dump.String(), "\n\n") {
		_, label, _ := strings.Cut(stack, `"provider":"`)
		ip, _, _ := strings.Cut(label, `"`)
		stacks[ip] += stack
	}
	type description struct{ State, LogName string }
	all := map[string]description{}
	for _, p := range *c {
		all[p.ip] = description{p.state(stacks[p.ip]), p.logName()}
	}
	text, err := json.Marshal(all)
	return string(text), errors.Join(err, os.WriteFile("goroutines.txt", dump.Bytes(), 0o600))
}

// state says what the SDK is doing, given the stacks of its goroutines.
func (p *provider) state(stacks string) string {
	switch {
	case strings.Contains(stacks, ".notifyConnectionChange") && strings.Contains(stacks, ".switchServerAsync"):
		// The goroutine that reconnects and the one that registers each send to the other's full channel.
		return "deadlocked"
	case strings.Contains(stacks, ".OnConnected"):
		return "registering"
	case p.naming.ServerHealthy():
		return "connected and idle"
	}
	return "disconnected"
}
