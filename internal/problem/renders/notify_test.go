package renders

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/notify"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
)

// webhook is the clock, the log and the only target of a notifier.
type webhook struct {
	state    *notify.State
	received chan string
}

func (*webhook) Now() command.Instant       { return command.Instant{Wall: time.Now().UnixMilli()} }
func (*webhook) IsLeader() bool             { return true }
func (*webhook) HasLeader() bool            { return true }
func (*webhook) Sync(context.Context) error { return nil }

func (w *webhook) Propose(_ context.Context, data []byte) (any, error) {
	return nil, w.state.Apply(data, 0, 0).Err
}

func (w *webhook) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	w.received <- string(body)
	return httptest.NewRecorder().Result(), err
}

// startWebhook connects the desk to a monitor and a notifier, as a server does.
func (r *rig) startWebhook() *webhook {
	w := &webhook{state: notify.NewState(), received: make(chan string, 100)}
	logger := slog.New(slog.DiscardHandler)
	store, _ := configstest.Start(r.t, configs.DefaultConfig(), configs.Options{})
	core := naming.New(naming.DefaultConfig(), registry.NewStore(registry.DefaultConfig(), new(naming.EventRelay)), nil, w, naming.NoHooks{}, logger)
	monitor := detect.New(detect.Config{
		Registry: core, Configs: store, OwnView: r.Problems, OwnEnds: r.Ends, Source: func() []problem.Problem { return nil }, Now: r.cfg.Now, Logger: logger,
	})
	targets := []notify.Target{{Format: "webhook", URL: "https://hook.example"}}
	notifier := notify.New(notify.Config{Targets: targets, ConsoleURL: "https://console.example"}, notify.Deps{
		State: w.state, Log: w, Versions: store, Self: func() string { return "member" }, Transport: w, Logger: logger,
		Problems: func() notify.View {
			list := monitor.List()
			return notify.View{Open: list.Problems, Ends: list.Ends, Settled: list.Settled}
		},
	})
	var running sync.WaitGroup
	r.t.Cleanup(running.Wait)
	running.Go(func() { _ = monitor.Run(r.t.Context()) })
	running.Go(func() { _ = notifier.Run(r.t.Context()) })
	return w
}

func TestEndOfAVanishedCommandIsNotified(t *testing.T) {
	withRig(t, func(r *rig) {
		w := r.startWebhook()
		r.send(reportOf("1", "", 0))
		for _, step := range []struct {
			after time.Duration
			texts []string // of the only notification, if there is one
		}{
			{2 * time.Minute, []string{"opened", "/etc/a.conf", "no longer kept current"}},
			{58 * time.Minute, nil},
			{3 * time.Minute, []string{"ended", "/etc/a.conf", `"reason":"forgotten"`}},
			{15 * time.Minute, nil},
		} {
			time.Sleep(step.after)
			if got, want := len(w.received), min(len(step.texts), 1); got != want {
				t.Fatalf("after %v more, got %d notifications, want %d", step.after, got, want)
			}
			if step.texts == nil {
				continue
			}
			body := <-w.received
			for _, text := range step.texts {
				if !strings.Contains(body, text) {
					t.Errorf("got %s, want %s in it", body, text)
				}
			}
		}
	})
}
