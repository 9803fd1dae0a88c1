package configs

import (
	"encoding/json"
	"fmt"
)

// A rollout asks for all listens of its configuration once a second, and they differ in little but their clients. So
// members send what they have in common only once.

// reportQuestion is what [Store.Report] asks the other members.
type reportQuestion struct {
	ListenQuery
	// Packed asks for a [packedReport]. A member of v1.4 neither sets nor knows it.
	Packed bool `json:"packed,omitempty"`
}

// packedReport is a report that has Kinds and Listens instead of ListenStatuses.
type packedReport struct {
	Report
	// Kinds has the distinct listens that remain without the fields of [packedListen].
	Kinds   []ListenStatus `json:"kinds,omitempty"`
	Listens []packedListen `json:"listens,omitempty"`
}

// packedListen has the index of a kind, and the other fields of a [ListenStatus].
type packedListen struct {
	Kind     int    `json:"k,omitempty"`
	Listener uint64 `json:"l"`
	ClientID string `json:"c,omitempty"`
	Address  string `json:"a"`
	Since    int64  `json:"s"`
	Answered *bool  `json:"p,omitempty"`
}

func packReport(r Report) packedReport {
	p := packedReport{Report: r, Listens: make([]packedListen, len(r.ListenStatuses))}
	p.ListenStatuses = nil
	kinds := map[ListenStatus]int{}
	for i, h := range r.ListenStatuses {
		l := packedListen{Listener: h.Listener, ClientID: h.ClientID, Address: h.Address, Since: h.Since, Answered: h.Answered}
		h.Listener, h.ClientID, h.Address, h.Since, h.Answered, h.prober = 0, "", "", 0, nil, nil
		kind, ok := kinds[h]
		if !ok {
			kind = len(p.Kinds)
			kinds[h], p.Kinds = kind, append(p.Kinds, h)
		}
		l.Kind = kind
		p.Listens[i] = l
	}
	return p
}

// unpackReport decodes the report of another member, which may be packed.
func unpackReport(answer []byte) (Report, error) {
	var p packedReport
	if err := json.Unmarshal(answer, &p); err != nil || len(p.Listens) == 0 {
		return p.Report, err
	}
	p.ListenStatuses = make([]ListenStatus, len(p.Listens))
	for i, l := range p.Listens {
		if l.Kind < 0 || l.Kind >= len(p.Kinds) {
			return Report{}, fmt.Errorf("its report refers to kind %d of %d kinds of listeners", l.Kind, len(p.Kinds))
		}
		h := &p.ListenStatuses[i]
		*h = p.Kinds[l.Kind]
		h.Listener, h.ClientID, h.Address, h.Since, h.Answered = l.Listener, l.ClientID, l.Address, l.Since, l.Answered
	}
	return p.Report, nil
}
