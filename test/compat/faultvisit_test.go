//go:build unix

package compat

import (
	"fmt"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// visit is an instance whose requests are in the record of a lab.
type visit struct {
	Instance
	op   listtest.Op // of its last request
	open bool        // that has not succeeded yet
}

func (i Instance) provider() listtest.Provider {
	return listtest.Provider{Service: i.Service, Name: i.addr()}
}

func entriesOf(hosts ...Instance) (entries []listtest.Entry) {
	for _, h := range hosts {
		e := listtest.Entry{Provider: h.addr(), Address: h.addr(), Unhealthy: !h.Healthy}
		if len(h.Metadata) > 0 {
			e.Version = fmt.Sprint(" ", h.Metadata)
		}
		entries = append(entries, e)
	}
	return entries
}

// begin records a request, which the caller then repeats until it succeeds.
func (c *client) begin(op listtest.Op, v *visit) {
	v.op = op
	v.open = true
	c.record.Add(listtest.Request{Provider: v.provider(), Op: op, Entries: entriesOf(v.Instance)})
}

func (c *client) succeed(v *visit) {
	v.open = false
	c.record.Add(listtest.Answer{Provider: v.provider(), OK: true})
}

// complete makes a request, and waits until it has succeeded.
func (c *client) complete(op listtest.Op, v *visit) {
	c.begin(op, v)
	c.insist(string(op), v.Instance)
	c.succeed(v)
}

// enter registers an instance, and waits for the answer.
func (c *client) enter(inst Instance) *visit {
	v := &visit{Instance: inst}
	c.complete(listtest.Register, v)
	return v
}
