package registry

import (
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/api/jsonstring"
)

// Most lines of a large snapshot describe instances without rare fields, or services with the
// same settings as the previous service. This file reads and writes these lines, in the
// format of encoding/json but several times as fast: a server is not ready before it has read
// its snapshot. encoding/json handles all other lines.

// isCommon reports whether i has no rare fields.
func (i *Instance) isCommon() bool {
	return *i == Instance{
		IP: i.IP, Cluster: i.Cluster, App: i.App, Metadata: i.Metadata, Weight: i.Weight, Port: i.Port,
		Healthy: i.Healthy, Enabled: i.Enabled, Ephemeral: i.Ephemeral,
	}
}

// appendInstanceLine appends the line for one owner of an instance without rare fields.
func appendInstanceLine(b []byte, key ServiceKey, h *ownership) []byte {
	i := h.base
	b = appendText(b, `{"instance":{"ns":`, key.Namespace)
	b = appendText(b, `,"group":`, key.Group)
	b = appendText(b, `,"service":`, key.Name)
	b = append(b, `,"owner":{"kind":`...)
	b = strconv.AppendInt(b, int64(h.kind), 10)
	if h.client != nil {
		if fingerprint := h.client.fingerprint.Load(); fingerprint != 0 {
			b = append(b, `,"fingerprint":`...)
			b = strconv.AppendUint(b, uint64(fingerprint), 10)
		}
		b = appendText(b, `,"client":`, string(h.client.id))
		if run := h.client.memberRun(); run != (MemberRun{}) {
			b = appendText(b, `,"home":{"member":`, run.Member)
			b = append(b, `,"epoch":`...)
			b = append(strconv.AppendUint(b, run.Epoch, 10), '}')
		}
	}
	b = appendFlag(b, `},"healthy":`, h.healthy)
	if changed := h.changed; changed != 0 {
		b = append(b, `,"changed":`...)
		b = strconv.AppendUint(b, uint64(changed), 10)
	}
	b = appendText(b, `,"instance":{"ip":`, i.IP)
	b = appendText(b, `,"cluster":`, i.Cluster)
	if i.App != "" {
		b = appendText(b, `,"app":`, i.App)
	}
	if i.Metadata != "" {
		b = append(b, `,"metadata":`...)
		b = append(b, i.Metadata...)
	}
	b = append(b, `,"weight":`...)
	b = strconv.AppendFloat(b, i.Weight, 'f', -1, 64)
	b = append(b, `,"port":`...)
	b = strconv.AppendInt(b, int64(i.Port), 10)
	b = appendFlag(b, `,"healthy":`, i.Healthy)
	b = appendFlag(b, `,"enabled":`, i.Enabled)
	b = appendFlag(b, `,"ephemeral":`, i.Ephemeral)
	return append(b, "}}}\n"...)
}

func appendText(b []byte, label, text string) []byte {
	return jsonstring.Append(append(b, label...), text)
}

func appendFlag(b []byte, label string, flag bool) []byte {
	return strconv.AppendBool(append(b, label...), flag)
}

// entryReader reads the lines of a snapshot.
type entryReader struct {
	texts interner // the same texts occur in many lines
	// settings holds the settings of the latest service, and their JSON text.
	settings struct {
		text     string
		info     *ServiceInfo
		clusters []*Cluster
	}
}

// entry reads one line.
func (r *entryReader) entry(line string) (e snapshotEntry, err error) {
	if i, ok := r.instance(line); ok {
		return snapshotEntry{Instance: i}, nil
	}
	service, settings, plain := r.service(line)
	if plain && r.settings.info != nil && settings == r.settings.text {
		service.Info = r.settings.info
		service.Clusters = r.settings.clusters
		return snapshotEntry{Service: service}, nil
	}
	if err := json.Unmarshal([]byte(line), &e); err != nil {
		return e, err
	}
	if plain && e.Service != nil {
		r.settings.text = strings.Clone(settings)
		r.settings.info = e.Service.Info
		r.settings.clusters = e.Service.Clusters
	}
	return e, e.check()
}

// service reads a line of a service and returns its settings as text. ok is false for
// other lines, and for names with escapes.
func (r *entryReader) service(line string) (e *serviceEntry, settings string, ok bool) {
	l, ok := r.line(line, `{"service":{"ns":`)
	if !ok {
		return nil, "", false
	}
	e = &serviceEntry{ServiceKey: l.serviceKey()}
	// The last one, as the metadata may have that key too.
	const end = `,"revision":`
	at := strings.LastIndex(l.rest, end)
	if at < 0 {
		return nil, "", false
	}
	settings = l.rest[:at]
	l.rest = l.rest[at+len(end):]
	e.Revision = l.number(64)
	e.Kept = l.skip(`,"kept":true`)
	l.expect("}}\n")
	return e, settings, !l.failed && l.rest == ""
}

// instance reads what [appendInstanceLine] wrote. ok is false for lines that
// encoding/json must read.
func (r *entryReader) instance(line string) (e *instanceEntry, ok bool) {
	l, ok := r.line(line, `{"instance":{"ns":`)
	if !ok {
		return nil, false
	}
	both := &struct {
		entry    instanceEntry
		instance Instance
	}{}
	e = &both.entry
	i := &both.instance
	e.Instance = i
	e.ServiceKey = l.serviceKey()
	l.expect(`,"owner":{"kind":`)
	e.Owner.Kind = OwnerKind(l.number(8))
	if l.skip(`,"fingerprint":`) {
		e.Owner.Fingerprint = Fingerprint(l.number(64))
	}
	if l.skip(`,"client":`) {
		e.Owner.Client = ClientID(l.text())
	}
	if l.skip(`,"home":{"member":`) {
		e.Owner.Run.Member = l.text()
		l.expect(`,"epoch":`)
		e.Owner.Run.Epoch = uint64(l.number(64))
		l.expect("}")
	}
	l.expect(`},"healthy":`)
	e.Healthy = l.flag()
	if l.skip(`,"changed":`) {
		e.Changed = Tick(l.number(64))
	}
	l.expect(`,"instance":{"ip":`)
	i.IP = l.text()
	l.expect(`,"cluster":`)
	i.Cluster = l.text()
	if l.skip(`,"app":`) {
		i.App = l.text()
	}
	if l.skip(`,"metadata":`) {
		i.Metadata = l.metadata()
	}
	l.expect(`,"weight":`)
	i.Weight = l.float()
	l.expect(`,"port":`)
	i.Port = int32(l.number(32))
	l.expect(`,"healthy":`)
	i.Healthy = l.flag()
	l.expect(`,"enabled":`)
	i.Enabled = l.flag()
	l.expect(`,"ephemeral":`)
	i.Ephemeral = l.flag()
	l.expect("}}}\n")
	return e, !l.failed && l.rest == ""
}

// line returns a reader for the text after begin. ok is false when the line does not
// begin so.
func (r *entryReader) line(line, begin string) (l lineReader, ok bool) {
	rest, ok := strings.CutPrefix(line, begin)
	return lineReader{rest: rest, texts: &r.texts}, ok && utf8.ValidString(line)
}

// lineReader reads a line from its start. After the first unexpected text, failed is
// true.
type lineReader struct {
	rest   string
	failed bool
	texts  *interner
}

// skip removes text from the start, and reports whether it was there.
func (l *lineReader) skip(text string) bool {
	rest, ok := strings.CutPrefix(l.rest, text)
	l.rest = rest
	return ok
}

func (l *lineReader) expect(text string) {
	if !l.skip(text) {
		l.failed = true
	}
}

// text reads a string without escapes.
func (l *lineReader) text() string {
	text, rest, ok := cutPlainString(l.rest)
	l.rest = rest
	l.failed = l.failed || !ok
	return l.texts.intern(text)
}

// serviceKey reads the namespace, group and name of a service. It begins at the namespace's
// value.
func (l *lineReader) serviceKey() (key ServiceKey) {
	key.Namespace = l.text()
	l.expect(`,"group":`)
	key.Group = l.text()
	l.expect(`,"service":`)
	key.Name = l.text()
	return key
}

// metadata reads an object of strings without escapes, in the form that
// [NewMetadata] gives it.
func (l *lineReader) metadata() Metadata {
	end := strings.Index(l.rest, `"}`)
	if end < 0 {
		l.failed = true
		return ""
	}
	text := l.rest[:end+len(`"}`)]
	l.rest = l.rest[len(text):]
	l.failed = l.failed || !isPlainMetadata(text)
	return Metadata(l.texts.intern(text))
}

// flag reads true or false.
func (l *lineReader) flag() bool {
	if l.skip("true") {
		return true
	}
	l.expect("false")
	return false
}

// number reads an integer that fits into the given number of bits.
func (l *lineReader) number(bits int) int64 {
	n, err := strconv.ParseInt(l.digits(), 10, bits)
	l.failed = l.failed || err != nil
	return n
}

func (l *lineReader) float() float64 {
	f, err := strconv.ParseFloat(l.digits(), 64)
	l.failed = l.failed || err != nil
	return f
}

// digits reads the text of a number.
func (l *lineReader) digits() string {
	end := strings.IndexAny(l.rest, ",}")
	text := l.rest[:max(end, 0)]
	l.rest = l.rest[len(text):]
	return text
}
