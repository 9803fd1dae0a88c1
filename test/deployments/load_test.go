//go:build linux

package deployments

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// The rates of the load, in requests a second.
const (
	usualRate = 8
	highRate  = 100
)

// load sends requests to the gateway at a steady rate, without retries.
type load struct {
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	sent     int
	failures []string
}

// pages returns the paths of the gateway with their right answers. An order makes four further calls.
func pages() map[string]string {
	return map[string]string{"/orders/new": "2 tea for 55, 98 left", "/stock/item": "tea"}
}

func startLoad(ctx context.Context, gateway string, rate int) *load {
	ctx, stop := context.WithCancel(ctx)
	l := &load{stop: stop}
	l.running.Go(func() {
		period := time.Duration(len(pages())) * time.Second / time.Duration(rate)
		for due := time.Now(); ; due = due.Add(period) { // a ticker would lower the rate on a busy machine
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Until(due)):
			}
			for path, want := range pages() {
				l.running.Go(func() { l.request("http://"+gateway+path, want) })
			}
		}
	})
	return l
}

func (l *load) request(url, want string) {
	began := time.Now()
	status, body, err := get(url)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent++
	switch {
	case err != nil:
		l.failures = append(l.failures, fmt.Sprintf("%s %v", clock(began), err))
	case status != http.StatusOK || body != want:
		l.failures = append(l.failures, fmt.Sprintf("%s %s: %d %s", clock(began), url, status, body))
	}
}

// end stops the load and waits for the last answers. After that, the counts are final.
func (l *load) end() {
	l.stop()
	l.running.Wait()
}

func get(url string) (status int, body string, err error) {
	client := http.Client{Timeout: time.Minute}
	resp, err := client.Get(url)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

// clock formats a time for comparison with the logs of the programs.
func clock(t time.Time) string { return t.Format("15:04:05.000") }
