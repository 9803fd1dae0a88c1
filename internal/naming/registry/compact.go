package registry

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"
	"net/netip"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Registrations and deregistrations of ephemeral instances are by far the most frequent
// commands of a cluster, and every member decodes each of them. They have a binary form, which
// takes a tenth of the time of JSON (BenchmarkReplicated). These are its first bytes; JSON
// never begins with them.
const (
	compactRegister   byte = 1
	compactDeregister byte = 2
	// compactFinalDeregister is a deregistration that ends the override.
	compactFinalDeregister byte = 3
	// compactKeepingDeregister is a final deregistration with [Deregister.KeepsValues].
	compactKeepingDeregister byte = 4
)

// EncodeReplicated encodes a command for the log of a cluster: in binary for ephemeral
// instances, otherwise like [EncodeCommand]. It omits the time on the lease clock; see
// [Restamp].
func EncodeReplicated(c Command) ([]byte, error) {
	w := compactWriter{b: appendPrefix(make([]byte, 0, 320), c)}
	prefix := len(w.b)
	switch c := c.(type) {
	case *Register:
		if c.Owner.Kind.ephemeral() && !c.Instance.HasSeveralEntries() {
			w.register(c)
		}
	case *Deregister:
		if c.Owner.Kind.ephemeral() {
			w.deregister(c)
		}
	}
	if len(w.b) == prefix || w.invalid {
		return EncodeCommand(c)
	}
	return w.b, nil
}

// The flags of a registration, in one number.
const (
	flagTakeHealth = 1 << iota
	flagHealthy
	flagEnabled
	flagEphemeral
	flagMarked
	flagHideID
	// fingerprintShift is the position of the owner's [Fingerprint] in that number.
	fingerprintShift = iota
)

// flagIf returns a flag if it is set, otherwise 0.
func flagIf(set bool, flag uint64) uint64 {
	if set {
		return flag
	}
	return 0
}

// compactWriter writes a command: numbers as varints, texts with their length before them.
type compactWriter struct {
	b []byte
	// invalid: a text is not valid UTF-8. Snapshots would change it, so the command must
	// be encoded as JSON, which changes it in the same way.
	invalid bool
}

func (w *compactWriter) number(n int64)    { w.b = binary.AppendVarint(w.b, n) }
func (w *compactWriter) unsigned(n uint64) { w.b = binary.AppendUvarint(w.b, n) }

func (w *compactWriter) text(s string) {
	w.invalid = w.invalid || !utf8.ValidString(s)
	w.unsigned(uint64(len(s)))
	w.b = append(w.b, s...)
}

func (w *compactWriter) register(c *Register) {
	i := &c.Instance
	w.head(compactRegister, &c.Meta, c.Service, &c.Owner, i.Key())
	w.unsigned(flagIf(c.TakeHealth, flagTakeHealth) | flagIf(i.Healthy, flagHealthy) | flagIf(i.Enabled, flagEnabled) |
		flagIf(i.Ephemeral, flagEphemeral) | flagIf(i.Marked, flagMarked) | flagIf(i.HideID, flagHideID) | uint64(c.Owner.Fingerprint)<<fingerprintShift)
	w.unsigned(uint64(c.Kind))
	w.unsigned(uint64(i.Unclustered))
	w.unsigned(uint64(c.Changed))
	w.number(c.Age)
	w.number(int64(i.Serial))
	w.b = binary.LittleEndian.AppendUint64(w.b, math.Float64bits(i.Weight))
	w.text(i.App)
	w.text(string(i.Metadata))
	w.text(i.OwnID())
}

func (w *compactWriter) deregister(c *Deregister) {
	first := compactDeregister
	switch {
	case c.EndsOverride && c.KeepsValues:
		first = compactKeepingDeregister
	case c.EndsOverride:
		first = compactFinalDeregister
	}
	w.head(first, &c.Meta, c.Service, &c.Owner, c.Instance)
	w.number(c.Age)
}

// head writes the fields that both commands have in common.
func (w *compactWriter) head(command byte, m *Meta, service ServiceKey, o *Owner, i InstanceKey) {
	w.b = append(w.b, command, byte(o.Kind))
	w.number(m.At.Wall)
	w.text(string(m.Cause.Kind))
	w.text(m.Cause.API)
	w.text(m.Cause.Op)
	w.text(m.Cause.Actor)
	w.text(m.Cause.Detail)
	w.invalid = w.invalid || m.Cause.DetailCode != "" || m.At.Ahead != 0 // the released form has no place for them
	w.address(m.Cause.From)
	w.text(service.Namespace)
	w.text(service.Group)
	w.text(service.Name)
	w.text(string(o.Client))
	w.text(o.Run.Member)
	w.unsigned(o.Run.Epoch)
	w.text(i.IP)
	w.number(int64(i.Port))
	w.text(i.Cluster)
}

// address writes an address as 0, 4 or 16 bytes and its zone.
func (w *compactWriter) address(a netip.Addr) {
	raw := a.AsSlice()
	w.unsigned(uint64(len(raw)))
	w.b = append(w.b, raw...)
	if a.Is6() {
		w.text(a.Zone())
	}
}

var errCompact = errors.New("decode command: it is cut off or damaged")

// decodeCompact reads what [EncodeReplicated] wrote in binary form. ok is false for other
// commands.
func decodeCompact(data []byte) (c Command, ok bool, err error) {
	if len(data) < 2 || data[0] < compactRegister || data[0] > compactKeepingDeregister {
		return nil, false, nil
	}
	// All texts of the command share one copy, because the command may be kept.
	r := compactReader{data: data, all: string(data), at: 2}
	kind := OwnerKind(data[1])
	if data[0] == compactRegister {
		c = r.register(kind)
	} else {
		c = r.deregister(kind, data[0])
	}
	if r.failed || r.at != len(data) || !kind.ephemeral() || kind > OwnerDurable {
		return nil, true, errCompact
	}
	return c, true, nil
}

// compactReader reads what [compactWriter] wrote. After the first error, all reads return
// zero values.
type compactReader struct {
	data   []byte
	all    string // data
	at     int
	failed bool
}

func (r *compactReader) fail() { r.failed, r.at = true, len(r.data) }

func (r *compactReader) number() int64 {
	n, size := binary.Varint(r.data[r.at:])
	if size <= 0 {
		r.fail()
		return 0
	}
	r.at += size
	return n
}

func (r *compactReader) unsigned() uint64 {
	n, size := binary.Uvarint(r.data[r.at:])
	if size <= 0 {
		r.fail()
		return 0
	}
	r.at += size
	return n
}

// small reads a number that fits into the given number of bits.
func (r *compactReader) small(bits int) uint64 {
	n := r.unsigned()
	if n>>bits != 0 {
		r.fail()
		return 0
	}
	return n
}

// int32 reads a signed number of 32 bits.
func (r *compactReader) int32() int32 {
	n := r.number()
	if n != int64(int32(n)) {
		r.fail()
		return 0
	}
	return int32(n)
}

func (r *compactReader) text() string {
	n := r.unsigned()
	if n > uint64(len(r.data)-r.at) {
		r.fail()
		return ""
	}
	text := r.all[r.at : r.at+int(n)]
	r.at += int(n)
	return text
}

func (r *compactReader) register(kind OwnerKind) *Register {
	c := &Register{}
	i := &c.Instance
	var key InstanceKey
	c.Meta, c.Service, c.Owner, key = r.head(kind)
	i.IP = key.IP
	i.Port = key.Port
	i.Cluster = key.Cluster
	flags := r.unsigned()
	c.TakeHealth = flags&flagTakeHealth != 0
	i.Healthy = flags&flagHealthy != 0
	i.Enabled = flags&flagEnabled != 0
	i.Ephemeral = flags&flagEphemeral != 0
	i.Marked = flags&flagMarked != 0
	i.HideID = flags&flagHideID != 0
	c.Owner.Fingerprint = Fingerprint(flags >> fingerprintShift)
	c.Kind = Kind(r.small(8))
	i.Unclustered = Unclustered(r.small(8))
	c.Changed = Tick(r.small(32))
	c.Age = r.number()
	i.Serial = r.int32()
	if len(r.data)-r.at < 8 {
		r.fail()
		return c
	}
	i.Weight = math.Float64frombits(binary.LittleEndian.Uint64(r.data[r.at:]))
	r.at += 8
	i.App = r.text()
	i.Metadata = r.metadata()
	if id := r.text(); id != "" {
		i.Rare = &Rare{ID: id}
	}
	return c
}

// metadata reads metadata in the form of [NewMetadata].
func (r *compactReader) metadata() Metadata {
	text := r.text()
	if text == "" {
		return ""
	}
	if isPlainMetadata(text) {
		return Metadata(text)
	}
	var m Metadata // it has rare escapes, or many entries
	if json.Unmarshal([]byte(text), &m) != nil {
		r.fail()
	}
	return m
}

func (r *compactReader) deregister(kind OwnerKind, first byte) *Deregister {
	c := &Deregister{EndsOverride: first != compactDeregister, KeepsValues: first == compactKeepingDeregister}
	c.Meta, c.Service, c.Owner, c.Instance = r.head(kind)
	c.Age = r.number()
	return c
}

func (r *compactReader) head(kind OwnerKind) (m Meta, service ServiceKey, o Owner, i InstanceKey) {
	m.At.Wall = r.number()
	m.Cause.Kind = command.CauseKind(r.text())
	m.Cause.API = r.text()
	m.Cause.Op = r.text()
	m.Cause.Actor = r.text()
	m.Cause.Detail = r.text()
	m.Cause.From = r.address()
	service = ServiceKey{Namespace: r.text(), Group: r.text(), Name: r.text()}
	o = Owner{Kind: kind, Client: ClientID(r.text()), Run: MemberRun{Member: r.text(), Epoch: r.unsigned()}}
	i = InstanceKey{IP: r.text(), Port: r.int32(), Cluster: r.text()}
	return m, service, o, i
}

func (r *compactReader) address() netip.Addr {
	raw := r.text()
	if raw == "" {
		return netip.Addr{}
	}
	a, ok := netip.AddrFromSlice([]byte(raw))
	if !ok {
		r.fail()
		return netip.Addr{}
	}
	if a.Is6() {
		a = a.WithZone(r.text())
	}
	return a
}
