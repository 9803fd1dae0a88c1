package main

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

const service = `"headers":{},"namespace":"public","serviceName":"orders-service","groupName":"DEFAULT_GROUP","module":"naming"`

func instanceJSON(n int) string {
	return fmt.Sprintf(`{"ip":"10.0.%d.%d","port":8080,"weight":1.0,"healthy":true,"enabled":true,"ephemeral":true,"clusterName":"DEFAULT",`+
		`"serviceName":"DEFAULT_GROUP@@orders-service","metadata":{"zone":"eu-1a","version":"1.4.2"}}`, n/250, n%250+1)
}

// The sizes of Rollcall's answers in bytes. The echo server answers with as many.
const (
	registered = 90   // to a registration
	ofTen      = 4100 // to a query of ten instances
	ofOne      = 640  // push of one instance
)

func micros(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1000 }

// fanout changes a service every half second and measures the time until each subscriber has
// received the change. Subscribers acknowledge pushes.
func fanout(ctx context.Context, o options, t *target) (result, error) {
	clients, err := dialAll(ctx, t, o.clients)
	if err != nil {
		return nil, err
	}
	defer closeAll(clients)
	var changed atomic.Int64 // time of the change in Unix nanoseconds; 0 before the first one
	times := make(chan time.Duration, o.clients)
	for _, c := range clients {
		go c.listen(&changed, times)
	}
	for _, c := range clients {
		if err := c.do(ctx, t.payload(grpcv2.SubscribeService, `{`+service+`,"subscribe":true,"clusters":""}`, ofOne)); err != nil {
			return nil, err
		}
	}
	time.Sleep(2 * time.Second) // until subscribers have received their first push
	publisher, err := dialAll(ctx, t, 1)
	if err != nil {
		return nil, err
	}
	defer closeAll(publisher)
	var all []time.Duration
	before, err := t.usage()
	if err != nil {
		return nil, err
	}
	rounds := max(int(o.duration/(500*time.Millisecond)), 1)
	for n := range rounds {
		changed.Store(time.Now().UnixNano())
		if err := publisher[0].change(ctx, n); err != nil {
			return nil, err
		}
		for range clients {
			select {
			case took := <-times:
				all = append(all, took)
			case <-time.After(10 * time.Second):
				return nil, fmt.Errorf("round %d: a subscriber did not receive the change within 10 s", n)
			}
		}
		time.Sleep(500 * time.Millisecond)
	}
	after, err := t.usage()
	if err != nil {
		return nil, err
	}
	slices.Sort(all)
	return result{
		{"change to receipt, median", micros(all[len(all)/2]) / 1000, "ms"},
		{"change to receipt, p99", micros(all[len(all)*99/100]) / 1000, "ms"},
		{"server CPU per push", micros(after.CPU-before.CPU) / float64(len(all)), "µs"},
	}, nil
}

// change makes the server send a push to all subscribers.
func (c *client) change(ctx context.Context, n int) error {
	if c.t.kind == rollcallServer {
		return c.do(ctx, c.t.registration(n))
	}
	_, err := c.call(ctx, "broadcast", c.t.payload("", "", ofOne))
	return err
}

// listen acknowledges pushes, and sends the time since the change to times.
func (c *client) listen(changed *atomic.Int64, times chan<- time.Duration) {
	for {
		var push []byte
		if c.stream.RecvMsg(&push) != nil {
			return
		}
		now, since := time.Now().UnixNano(), changed.Load()
		ack := `{"resultCode":200,"errorCode":0,"success":true,"requestId":"` + requestID(push) + `"}`
		if c.stream.SendMsg(c.t.payload("NotifySubscriberResponse", ack, 0)) != nil {
			return
		}
		if since != 0 {
			times <- time.Duration(now - since)
		}
	}
}

func requestID(push []byte) string {
	_, rest, _ := bytes.Cut(push, []byte(`"requestId":"`))
	id, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(id)
}

// idle measures connections with a subscription that only send a health check every 5 s, like
// SDKs.
func idle(ctx context.Context, o options, t *target) (result, error) {
	warm, err := dialAll(ctx, t, 10)
	if err != nil {
		return nil, err
	}
	defer closeAll(warm)
	time.Sleep(time.Second)
	empty, err := t.usage()
	if err != nil {
		return nil, err
	}
	clients, err := dialAll(ctx, t, o.clients)
	if err != nil {
		return nil, err
	}
	defer closeAll(clients)
	for _, c := range clients {
		go c.listen(new(atomic.Int64), nil)
		if err := c.do(ctx, t.payload(grpcv2.SubscribeService, `{`+service+`,"subscribe":true,"clusters":""}`, ofOne)); err != nil {
			return nil, err
		}
	}
	health := t.payload(grpcv2.HealthCheck, `{}`, 60)
	begin := time.Now()
	before, err := t.usage()
	if err != nil {
		return nil, err
	}
	for time.Since(begin) < max(o.duration, 10*time.Second) {
		pause := 5 * time.Second / time.Duration(len(clients))
		for _, c := range clients {
			if err := c.do(ctx, health); err != nil {
				return nil, err
			}
			time.Sleep(pause)
		}
	}
	after, err := t.usage()
	if err != nil {
		return nil, err
	}
	share := (after.CPU - before.CPU).Seconds() / time.Since(begin).Seconds()
	return result{
		{"memory per connection", float64(after.Resident-empty.Resident) / float64(len(clients)) / 1024, "KiB"},
		{"CPU of " + strconv.Itoa(len(clients)) + " connections", 100 * share, "%"},
	}, nil
}
