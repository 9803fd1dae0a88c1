package services

import (
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func nameOf(s opsv1.Service) string { return serviceName{s.Group, s.Service}.String() }

// plainCause rewords the stored cause of a closed connection in a text, as the console does. "By the client" sounds
// intended, but the server sees the same after a crash.
func plainCause(text string) string {
	return strings.ReplaceAll(text, ": by the client", ": the process crashed, stopped or disconnected")
}

// plainVerdict rewords the API's verdict on an instance, so that it says what a look-up does.
func plainVerdict(verdict string) string {
	return strings.NewReplacer("kept", "returned", "dropped:", "left out:").Replace(verdict)
}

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
func agent(text string) string { return table.Cut(text, agentColumns) }

// remarks returns the unusual properties of an instance.
func remarks(i *opsv1.InstanceState) string {
	var words []string
	if !i.Enabled {
		words = append(words, "disabled")
	}
	if m := i.Maintenance; m != nil && m.Network {
		words = append(words, networkRemark(m))
	} else if m != nil {
		words = append(words, "in maintenance")
	}
	if i.Override != nil && i.Override.Drained {
		words = append(words, "drained")
	}
	if len(i.Entries) > 0 {
		words = append(words, strconv.Itoa(len(i.Entries))+" entries")
	}
	if i.Override != nil {
		words = append(words, "overridden")
	}
	if i.Awaited != nil {
		words = append(words, describeWait(i.Awaited))
	}
	return strings.Join(words, ", ")
}
