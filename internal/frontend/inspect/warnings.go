package inspect

import (
	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// maxHeld bounds how many services with held expiry have a warning of their own.
const maxHeld = 100

// warnings returns what needs an operator's attention: of the server first, then of
// services.
func (in *Inspector) warnings() []opsv1.Warning {
	list := []opsv1.Warning{}
	if in.cfg.Warnings != nil {
		list = append(list, in.cfg.Warnings()...)
	}
	held := in.cfg.Naming.HeldServices()
	for _, key := range held[:min(len(held), maxHeld)] {
		list = append(list, opsv1.Warning{
			Kind: opsv1.WarnExpiryHeld, Service: new(wireService(key)),
			Text: "many instances of " + key.Grouped() + " fell silent at once; their removal is held",
		})
	}
	return list
}
