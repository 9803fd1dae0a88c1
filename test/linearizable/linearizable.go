// Package linearizable checks answers of a cluster to concurrent changes: there must be one
// order of all changes in which each answer is right, and which keeps the order of those that
// did not overlap.
//
// It uses namespaces, because only the log of the cluster decides what a change of a namespace
// answers.
package linearizable

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anishathalye/porcupine"
)

// Op is a kind of [Call].
type Op string

// The operations.
const (
	Create Op = "create"
	Rename Op = "rename"
	Delete Op = "delete"
	Read   Op = "read"
)

// Changes returns the operations that change a namespace.
func Changes() []Op { return []Op{Create, Rename, Delete} }

// Call changes or reads one namespace.
type Call struct {
	Op   Op
	Name string // for Create and Rename
}

// Answer is the answer to a [Call].
type Answer struct {
	// Unknown: there was no answer, or one that says that the change may still take effect.
	Unknown bool
	Refused bool   // the namespace exists already, or does not exist
	Name    string // for Read; empty if the namespace does not exist
}

// model returns the specification: the state is the name of the namespace, or an empty string
// if it does not exist.
func model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			now := state.(string)
			call := input.(Call)
			answer := output.(Answer)
			if call.Op == Read {
				return answer.Name == now, now
			}
			refused := (now != "") == (call.Op == Create)
			if !answer.Unknown && answer.Refused != refused {
				return false, now
			}
			if refused {
				return true, now
			}
			return true, call.Name
		},
	}
}

// History holds calls and their answers. It is safe for concurrent use.
type History struct {
	clock atomic.Int64 // counts events, because virtual time stands still during a call

	mu   sync.Mutex
	byID map[string][]porcupine.Operation // by namespace
}

// Record makes a call to the namespace with an ID by calling do, and records it. If do returns
// void, the call had no effect and will have none, and is not recorded.
func (h *History) Record(client int, id string, call Call, do func() (answer Answer, void bool)) {
	o := porcupine.Operation{ClientId: client, Input: call, Call: h.clock.Add(1)}
	answer, void := do()
	if void {
		return
	}
	o.Output, o.Return = answer, h.clock.Add(1)
	if answer.Unknown {
		o.Return = math.MaxInt64 // it may take effect at any later time
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byID == nil {
		h.byID = map[string][]porcupine.Operation{}
	}
	h.byID[id] = append(h.byID[id], o)
}

// IDs returns the IDs of all namespaces that were called.
func (h *History) IDs() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.byID))
}

// Check reports the namespaces whose calls are not linearizable, and returns the number of
// calls.
func (h *History) Check(t testing.TB) (calls int) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, operations := range h.byID {
		calls += len(operations)
		if porcupine.CheckOperations(model(), operations) {
			continue
		}
		var text strings.Builder
		slices.SortFunc(operations, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
		for _, o := range operations {
			fmt.Fprintf(&text, "%d to %d: client %d: %+v: %+v\n", o.Call, o.Return, o.ClientId, o.Input, o.Output)
		}
		t.Errorf("no order of the changes of namespace %s explains their answers:\n%s", id, &text)
	}
	return calls
}
