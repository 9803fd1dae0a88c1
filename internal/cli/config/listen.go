package config

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	sdk "github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// maxListeners is the largest number of clients that one `config watch --listen` runs.
const maxListeners = 100

// listenFlags are the flags with which `config watch` acts as clients.
type listenFlags struct {
	enabled   bool
	addresses []string
	app       string
	failOn    string
}

func addListenFlags(cmd *cobra.Command) *listenFlags {
	f := new(listenFlags)
	cmd.Flags().BoolVar(&f.enabled, "listen", false, "Listen over gRPC like an application, so that --wait, status and rollout see this command as a client.")
	cmd.Flags().StringSliceVar(&f.addresses, "ip", nil, "With --listen, run one client for each of these comma-separated `addresses`. The addresses need not exist.")
	cmd.Flags().StringVar(&f.app, "app", "config-watch", "With --listen, the application `name` that the clients report.")
	cmd.Flags().StringVar(&f.failOn, "fail-on", "", "With --listen, simulate a crash when a client receives content that contains this `text`.")
	return f
}

// check returns an error if the flags contradict each other or the operands.
func (f *listenFlags) check(cmd *cobra.Command, operands []string) error {
	if !f.enabled {
		for _, name := range []string{"ip", "app", "fail-on"} {
			if cmd.Flags().Changed(name) {
				return program.Usagef("--%s requires --listen", name)
			}
		}
		return nil
	}
	if len(operands) == 0 {
		return program.Usagef("--listen requires a configuration NAME")
	}
	if len(f.addresses) > maxListeners {
		return program.Usagef("--ip: too many addresses (%d); the maximum is %d", len(f.addresses), maxListeners)
	}
	for i, address := range f.addresses {
		if ip, err := netip.ParseAddr(address); err != nil || ip.IsUnspecified() || ip.IsMulticast() {
			return program.Usagef("--ip: %q is not the address of a host; use a value such as 10.0.0.1,10.0.0.2", address)
		}
		if slices.Contains(f.addresses[:i], address) {
			return program.Usagef("--ip: %s is given twice", address)
		}
	}
	return nil
}

// fetch is a line of the output of `config watch --listen`: a content that a client has received.
type fetch struct {
	opsv1.ConfigKey
	Time    int64  `json:"time"`
	Address string `json:"address,omitempty"`
	// MD5 is empty if the configuration does not exist.
	MD5  string `json:"md5,omitempty"`
	Size int    `json:"size"`
	Diff string `json:"diff,omitempty"`
	// Failed is set if the client stops because of --fail-on.
	Failed bool `json:"failed,omitempty"`
}

// listener is one client of `config watch --listen`.
type listener struct {
	address string // empty for the address of this host
	client  *sdk.Client
	watch   *sdk.Watch[sdk.Config]
}

// listen runs the clients until ctx ends or all of them have failed.
func (w *watcher) listen(ctx context.Context, f *listenFlags) error {
	addresses := f.addresses
	if len(addresses) == 0 {
		addresses = []string{""}
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	options := slices.Clip(append(w.ConfigOptions(ctx), rollcall.WithProtocol(rollcall.GRPC), rollcall.WithAppName(f.app)))
	fetches := make(chan *fetch)
	for _, address := range addresses {
		l, err := w.openListener(ctx, options, address)
		if err != nil {
			return err
		}
		running.Go(func() { w.reportFetches(ctx, l, f.failOn, fetches) })
	}
	w.note("%s listening to %s as %s of application %s", table.Now(), w.name(w.key), count(len(addresses), "client"), f.app)
	for alive := len(addresses); alive > 0; {
		select {
		case <-ctx.Done():
			return nil
		case got := <-fetches:
			if err := w.printFetch(got); err != nil {
				return err
			}
			if got.Failed {
				alive--
			}
		}
	}
	return errors.New("all clients have stopped because of --fail-on")
}

// openListener connects a client that reports address as its own.
func (w *watcher) openListener(ctx context.Context, options []rollcall.Option, address string) (*listener, error) {
	if address != "" {
		options = append(options, rollcall.WithLocalIP(address))
	}
	client, err := sdk.New(options...)
	if err != nil {
		return nil, &program.UsageError{Err: err}
	}
	limited, cancel := w.RequestContext(ctx)
	defer cancel()
	watch, err := client.Watch(limited, sdk.Key(w.key))
	if err != nil {
		client.Close()
		return nil, w.WithConfigAdvice(ctx, w.key, err)
	}
	return &listener{address: address, client: client, watch: watch}, nil
}

// reportFetches sends each content that l receives to fetches, until ctx ends or a content contains
// failOn. Then it closes the client.
func (w *watcher) reportFetches(ctx context.Context, l *listener, failOn string, fetches chan<- *fetch) {
	defer l.client.Close()
	current := l.watch.Value()
	previous := current
	for {
		got := &fetch{ConfigKey: w.key, Time: time.Now().UnixMilli(), Address: l.address, MD5: current.MD5, Size: len(current.Content)}
		got.Failed = failOn != "" && strings.Contains(current.Content, failOn)
		if w.diff && current.MD5 != previous.MD5 {
			got.Diff = w.unified(w.key, "before", "now", previous.Content, current.Content)
		}
		select {
		case fetches <- got:
		case <-ctx.Done():
			return
		}
		if got.Failed {
			return
		}
		previous = current
		select {
		case current = <-l.watch.Changes():
		case <-ctx.Done():
			return
		}
	}
}

func (w *watcher) printFetch(got *fetch) error {
	if w.JSON {
		encoder := json.NewEncoder(w.Out)
		encoder.SetEscapeHTML(false)
		return encoder.Encode(got)
	}
	line := fmt.Sprintf("%s %s ", table.Stamp(got.Time), cmp.Or(got.Address, "this client"))
	if got.MD5 == "" {
		line += "waits for " + w.name(w.key) + ", which does not exist"
	} else {
		line += fmt.Sprintf("fetched %s (%s, MD5 %.8s)", w.name(w.key), formatSize(got.Size), got.MD5)
	}
	if got.Failed {
		line += w.paint(red, " and stopped because of --fail-on")
	}
	_, err := io.WriteString(w.Out, line+"\n"+w.formatDiff(got.Diff))
	return err
}
