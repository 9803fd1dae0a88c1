package server

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// certificateNotice is how long before its expiry a certificate causes a warning.
const certificateNotice = 14 * 24 * time.Hour

// warnings returns the problems of this server that need an operator's attention.
func (p *parts) warnings() []opsv1.Warning {
	var list []opsv1.Warning
	if err := cmp.Or(p.dir.ReadOnly(), p.log.Health()); err != nil {
		list = append(list, opsv1.Warning{Kind: opsv1.WarnDurable, Text: "persistent data cannot be changed: " + err.Error()})
	}
	if space, err := p.dir.Space(); err == nil && space.Free < diskFloor {
		list = append(list, opsv1.Warning{
			Kind: opsv1.WarnDisk, Free: space.Free,
			Text: fmt.Sprintf("%d MiB are free on the disk of the data directory; persistent changes are refused when it is full", space.Free>>20),
		})
	}
	list = append(append(list, p.memberWarnings()...), p.configWarnings()...)
	if p.certs == nil {
		return list
	}
	if end := p.certs.NotAfter(); time.Until(end) < certificateNotice {
		list = append(list, opsv1.Warning{
			Kind: opsv1.WarnCertificate, Time: end.UnixMilli(), Text: "the certificate of the server is valid until " + end.UTC().Format(time.RFC3339),
		})
	}
	return list
}

// memberWarnings returns the problems of the members of the cluster.
func (p *parts) memberWarnings() (list []opsv1.Warning) {
	if p.node == nil {
		return nil
	}
	for _, m := range p.node.Known().Members {
		for _, problem := range m.Problems {
			if problem.Kind == opsv1.ProblemDiskSpace {
				continue // it has a warning of its own
			}
			list = append(list, opsv1.Warning{Kind: opsv1.WarnMember, Text: "member " + cmp.Or(m.Server, m.Address) + ": " + problem.Text})
		}
	}
	return list
}
