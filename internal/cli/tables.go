package cli

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// row writes one row of a table for [layout.print].
func row(w io.Writer, cells ...string) {
	shown := make([]string, len(cells))
	for i, cell := range cells {
		shown[i] = printable(cell)
	}
	fmt.Fprintln(w, strings.Join(shown, "\t"))
}

// printable replaces control characters. Some texts come from clients, and a terminal could
// interpret them as commands.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

func nameOf(s opsv1.Service) string { return serviceName{s.Group, s.Service}.String() }

func hostPort(ip string, port int32) string {
	return net.JoinHostPort(strings.Trim(ip, "[]"), strconv.Itoa(int(port)))
}

// stampForm is the time format that --since and --until accept.
const stampForm = "2006-01-02T15:04:05.000Z"

// stamp formats a time in milliseconds since the epoch.
func stamp(ms int64) string { return time.UnixMilli(ms).UTC().Format(stampForm) }

// clockForm is the format for the time of day.
const clockForm = "15:04:05.000"

// clock formats the time of day of a time in milliseconds since the epoch.
func clock(ms int64) string { return time.UnixMilli(ms).UTC().Format(clockForm) }

// age formats a duration in milliseconds; nil means unknown.
func age(ms *int64) string {
	if ms == nil {
		return "-"
	}
	d := time.Duration(*ms) * time.Millisecond
	if d >= 10*time.Second {
		return d.Round(time.Second).String()
	}
	return d.Round(100 * time.Millisecond).String()
}

// took formats a duration in fractional milliseconds.
func took(ms float64) string { return time.Duration(ms * float64(time.Millisecond)).String() }

func weight(w float64) string { return strconv.FormatFloat(w, 'g', -1, 64) }

func health(healthy bool) string {
	if healthy {
		return "healthy"
	}
	return "unhealthy"
}

func kind(ephemeral bool) string {
	if ephemeral {
		return "ephemeral"
	}
	return "persistent"
}

// owners lists the owners of an instance, which keep it registered.
func owners(list []opsv1.Owner) string {
	var names []string
	for _, o := range list {
		name := o.Kind
		if o.Client != "" {
			name += " " + o.Client
		}
		if o.Agent != "" {
			name += " (" + agent(o.Agent) + ")"
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}

// agentColumns limits the width of client names, which can be as long as the User-Agent of
// a browser. The names of SDKs fit.
const agentColumns = 32

// agent shortens the name that a client reports.
func agent(text string) string { return cut(text, agentColumns) }

// remarks returns the unusual properties of an instance.
func remarks(i *opsv1.InstanceState) string {
	var words []string
	if !i.Enabled {
		words = append(words, "disabled")
	}
	if i.Override != nil {
		words = append(words, "overridden")
	}
	return strings.Join(words, ", ")
}
