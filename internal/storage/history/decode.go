package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"net/netip"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

var errNoRecord = errors.New("no record")

// parseRecord parses a line without its newline. It does not verify the checksum; see
// [intact]. It ignores unknown members, and members whose value has an unexpected type.
func parseRecord(line []byte) (Record, error) { return parseReduced(line, "") }

// parseReduced is parseRecord with a [Filter.MetadataKey].
func parseReduced(line []byte, metadataKey string) (Record, error) {
	h, ok := parseHead(line)
	if !ok || !bytes.HasSuffix(line, []byte("}")) {
		return Record{}, errNoRecord
	}
	rec := Record{Seq: h.seq}
	e := &rec.Event
	e.At.Wall = h.at
	for f := range fieldsOf(string(line)) { // one copy for all texts of the record
		switch f.key {
		case fieldKind:
			e.Kind = registry.EventKind(f.text)
		case fieldNamespace:
			e.Service.Namespace = f.text
		case fieldGroup:
			e.Service.Group = f.text
		case fieldService:
			e.Service.Name = f.text
		case fieldCluster, fieldIP, fieldPort, fieldEphemeral, fieldHealthy, fieldWeight, fieldEnabled,
			fieldMarked, fieldHideID, fieldSerial, fieldOwnID, fieldUncluster, fieldApp, fieldMetadata:
			if e.Instance == nil {
				e.Instance = new(registry.Instance)
			}
			if f.key == fieldMetadata && metadataKey != "" {
				f.raw = onlyEntry(f.raw, metadataKey)
			}
			parseInstance(e.Instance, f)
		case fieldBase:
			e.Base = parseBase(e.Instance, f)
		case fieldWholeBase:
			e.Base = parseWholeBase(f)
		case fieldOwner:
			e.Owner.Kind = parseOwner(f.text)
		case fieldClient:
			e.Owner.Client = registry.ClientID(f.text)
		case fieldFingerprint:
			e.Owner.Fingerprint = registry.Fingerprint(f.integer())
		case fieldRevision:
			e.Revision = f.integer()
		case fieldSubscriber, fieldSubscriberProtocol, fieldSubscriberClient, fieldSubscriberAgent, fieldSubscriberClusters:
			if e.Subscriber == nil {
				e.Subscriber = new(registry.Subscriber)
			}
			parseSubscriber(e.Subscriber, f)
		case fieldTook:
			e.Took = microseconds(f.integer())
		case fieldConfigNamespace:
			rec.Config.Namespace = f.text
		case fieldConfigGroup:
			rec.Config.Group = f.text
		case fieldConfigID:
			rec.Config.DataID = f.text
		case fieldConfigVersion:
			rec.Config.Version = f.integer()
		case fieldConfigChange:
			rec.Config.Change = f.text
		case fieldConfigGray:
			rec.Config.Gray = f.text
		case fieldConfigCopyOf:
			rec.Config.CopyOf = f.integer()
		case fieldConfigUnlisted:
			rec.Config.Unlisted = int(f.integer32())
		case fieldDetailCode:
			e.DetailCode = phrase.Code(f.text)
		case fieldDetail:
			e.Detail = f.text
		case fieldRepeats:
			rec.Repeat.Count = uint64(max(f.integer(), 0))
		case fieldRepeatOf:
			rec.Repeat.Of = uint64(max(f.integer(), 0))
		case fieldFirstRepeat:
			rec.Repeat.First = f.integer()
		case fieldLastRepeat:
			rec.Repeat.Last = f.integer()
		case fieldCount:
			rec.Count = uint64(max(f.integer(), 0))
		default:
			parseCause(&e.Cause, f)
		}
	}
	return rec, nil
}

// onlyEntry returns a JSON object with the text that another one has for a key.
func onlyEntry(object, key string) string {
	value := gjson.Get(object, gjson.Escape(key)).Str
	return string(registry.NewMetadata(map[string]string{key: value}))
}

func parseInstance(i *registry.Instance, f field) {
	switch f.key {
	case fieldCluster:
		i.Cluster = f.text
	case fieldIP:
		i.IP = f.text
	case fieldPort:
		i.Port = f.integer32()
	case fieldEphemeral:
		i.Ephemeral = f.flag()
	case fieldHealthy:
		i.Healthy = f.flag()
	case fieldWeight:
		i.Weight = f.float()
	case fieldEnabled:
		i.Enabled = f.flag()
	case fieldMarked:
		i.Marked = f.flag()
	case fieldHideID:
		i.HideID = f.flag()
	case fieldSerial:
		i.Serial = f.integer32()
	case fieldOwnID:
		i.Rare = &registry.Rare{ID: f.text}
	case fieldUncluster:
		i.Unclustered = registry.Unclustered(f.integer32())
	case fieldApp:
		i.App = f.text
	case fieldMetadata:
		i.Metadata = parseMetadata(f.raw)
	}
}

// parseBase returns the registration of the owner, without the override. The encoder writes
// it after the members of i.
func parseBase(i *registry.Instance, f field) *registry.Instance {
	if i == nil || f.flag() {
		return i
	}
	base := *i
	base.Weight = 0
	base.Enabled = false
	base.App = ""
	base.Metadata = ""
	for inner := range fieldsOf(f.raw) {
		parseInstance(&base, inner)
	}
	return &base
}

func parseWholeBase(f field) (base *registry.Instance) {
	if json.Unmarshal([]byte(f.raw), &base) != nil {
		return nil
	}
	return base
}

func parseSubscriber(s *registry.Subscriber, f field) {
	switch f.key {
	case fieldSubscriber:
		if a, err := netip.ParseAddrPort(f.text); err == nil {
			s.Addr = a
		}
	case fieldSubscriberProtocol:
		s.Protocol = registry.Protocol(f.text)
	case fieldSubscriberClient:
		s.Client = registry.ClientID(f.text)
	case fieldSubscriberAgent:
		s.Agent = f.text
	case fieldSubscriberClusters:
		s.Clusters = f.text
	}
}

// microseconds converts n to a duration. It returns 0 if n is out of range.
func microseconds(n int64) time.Duration {
	const most = int64(math.MaxInt64 / time.Microsecond)
	if n > most || n < -most {
		return 0
	}
	return time.Duration(n) * time.Microsecond
}

func parseCause(c *command.Cause, f field) {
	switch f.key {
	case fieldCause:
		c.Kind = command.CauseKind(f.text)
	case fieldAPI:
		c.API = f.text
	case fieldOp:
		c.Op = f.text
	case fieldFrom:
		if a, err := netip.ParseAddr(f.text); err == nil {
			c.From = a
		}
	case fieldActor:
		c.Actor = f.text
	case fieldAccessKey:
		c.AccessKey = f.text
	case fieldCauseDetail:
		c.Detail = f.text
	case fieldCauseCode:
		c.DetailCode = phrase.Code(f.text)
	}
}

func parseOwner(text string) registry.OwnerKind {
	for _, k := range []registry.OwnerKind{registry.OwnerHTTP, registry.OwnerConnection} {
		if text == k.String() {
			return k
		}
	}
	return registry.OwnerDurable
}

// parseMetadata returns metadata without decoding it if it has the format in which the
// registry encodes it. Other JSON objects of strings are re-encoded, and anything else is
// dropped.
func parseMetadata(raw string) registry.Metadata {
	if plainStrings(raw) {
		return registry.Metadata(raw)
	}
	var m registry.Metadata
	if err := m.UnmarshalJSON([]byte(raw)); err != nil {
		return ""
	}
	return m
}

// plainStrings reports whether raw is a non-empty JSON object of strings, without escapes
// and without spaces between the members.
func plainStrings(raw string) bool {
	if !strings.HasPrefix(raw, `{"`) {
		return false
	}
	for i := range len(raw) {
		if raw[i] < ' ' || raw[i] == '\\' {
			return false
		}
	}
	length := len("{")
	for f := range fieldsOf(raw) {
		if !strings.HasPrefix(f.raw, `"`) {
			return false
		}
		length += len(f.key) + len(f.raw) + len(`"":,`)
	}
	return length == len(raw) && gjson.Valid(raw)
}
