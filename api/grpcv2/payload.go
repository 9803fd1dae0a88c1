package grpcv2

import (
	"errors"
	"fmt"
	"iter"
	"unicode/utf8"
	"unsafe"

	"google.golang.org/protobuf/encoding/protowire"
)

// The field numbers of the three messages. Source: nacos_grpc_service.proto.
const (
	payloadMetadata = 2
	payloadBody     = 3

	metadataType     = 3
	metadataHeaders  = 7
	metadataClientIP = 8

	anyValue = 2

	entryKey   = 1
	entryValue = 2
)

// Payload is the message of both methods in both directions. Its fields share the
// memory from which it was decoded.
type Payload struct {
	// Type is the type of the JSON object in Body. It selects the decoder.
	Type string
	// ClientIP is what a client says its address is.
	ClientIP string
	// Body is the JSON object. It has not been validated.
	Body []byte

	metadata []byte // the encoded message Metadata, for its headers
}

var (
	errNotUTF8 = errors.New("a string is not UTF-8")
	errNumber  = errors.New("a field number is invalid")
	errStop    = errors.New("the caller has stopped the iteration")
)

// Unmarshal decodes a Payload by the rules of protobuf: unknown fields are skipped, the
// last one of a repeated field counts, and strings must be UTF-8. The type URL of the
// body is ignored, because clients use different ones.
func (p *Payload) Unmarshal(data []byte) error {
	*p = Payload{}
	err := eachField(data, func(number protowire.Number, value []byte) error {
		if number == payloadBody {
			return p.readBody(value)
		}
		p.metadata = merge(p.metadata, value)
		return p.readMetadata(value)
	}, payloadMetadata, payloadBody)
	if err != nil {
		return fmt.Errorf("payload: %w", err)
	}
	return nil
}

func (p *Payload) readMetadata(metadata []byte) error {
	return eachField(metadata, func(number protowire.Number, value []byte) error {
		switch number {
		case metadataType:
			p.Type = alias(value)
		case metadataClientIP:
			p.ClientIP = alias(value)
		default:
			_, _, err := readEntry(value)
			return err
		}
		return checkUTF8(value)
	}, metadataType, metadataHeaders, metadataClientIP)
}

func (p *Payload) readBody(body []byte) error {
	const typeURL = 1
	return eachField(body, func(number protowire.Number, value []byte) error {
		if number == typeURL {
			return checkUTF8(value)
		}
		p.Body = value
		return nil
	}, typeURL, anyValue)
}

// PeekType returns the type of a Payload of which only the beginning has arrived. It is empty
// unless the type is the first field, as protobuf libraries write it. [Payload.Unmarshal] may
// find another type further on.
func PeekType(beginning []byte) string {
	number, wireType, n := protowire.ConsumeTag(beginning)
	if n < 0 || number != payloadMetadata || wireType != protowire.BytesType {
		return ""
	}
	_, size := protowire.ConsumeVarint(beginning[n:])
	if size < 0 {
		return ""
	}
	metadata := beginning[n+size:]
	number, wireType, n = protowire.ConsumeTag(metadata)
	if n < 0 || number != metadataType || wireType != protowire.BytesType {
		return ""
	}
	name, _ := protowire.ConsumeBytes(metadata[n:])
	return alias(name)
}

// Headers returns an iterator over the headers in the order of the message.
func (p *Payload) Headers() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		// Unmarshal has validated the metadata.
		_ = eachField(p.metadata, func(_ protowire.Number, value []byte) error {
			key, text, _ := readEntry(value)
			if !yield(key, text) {
				return errStop
			}
			return nil
		}, metadataHeaders)
	}
}

// Header returns the value of a header, the last one if it is repeated. Names are
// case-sensitive.
func (p *Payload) Header(name string) (value string, ok bool) {
	for k, v := range p.Headers() {
		if k == name {
			value = v
			ok = true
		}
	}
	return value, ok
}

// readEntry reads an entry of a map of strings.
func readEntry(entry []byte) (key, value string, err error) {
	err = eachField(entry, func(number protowire.Number, text []byte) error {
		if number == entryKey {
			key = alias(text)
		} else {
			value = alias(text)
		}
		return checkUTF8(text)
	}, entryKey, entryValue)
	return key, value, err
}

// eachField calls f with the fields that have a wanted number and the wire type bytes,
// and skips all others.
func eachField(data []byte, f func(protowire.Number, []byte) error, wanted ...protowire.Number) error {
	for len(data) > 0 {
		number, wireType, n := protowire.ConsumeTag(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if number > protowire.MaxValidNumber {
			return errNumber
		}
		data = data[n:]
		if !contains(wanted, number) || wireType != protowire.BytesType {
			n = protowire.ConsumeFieldValue(number, wireType, data)
			if n < 0 {
				return protowire.ParseError(n)
			}
			data = data[n:]
			continue
		}
		value, n := protowire.ConsumeBytes(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
		if err := f(number, value); err != nil {
			return err
		}
	}
	return nil
}

func contains(list []protowire.Number, n protowire.Number) bool {
	for _, have := range list {
		if have == n {
			return true
		}
	}
	return false
}

// merge merges a repeated message field. In protobuf, the concatenation of two encoded
// messages is their merge.
func merge(before, next []byte) []byte {
	if len(before) == 0 {
		return next
	}
	return append(before[:len(before):len(before)], next...)
}

func checkUTF8(b []byte) error {
	if !utf8.Valid(b) {
		return errNotUTF8
	}
	return nil
}

// alias returns the bytes as a string without copying them. The bytes must not change while
// the string is in use.
func alias(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Head is a Payload to send, without its body.
type Head struct {
	Type     string
	ClientIP string
	Headers  map[string]string
}

// AppendHead appends an encoded Payload up to its body, whose size bytes must follow.
// The type URL of the body is empty, as with all servers.
func AppendHead(b []byte, h *Head, size int) []byte {
	if n := h.size(); n > 0 {
		b = protowire.AppendTag(b, payloadMetadata, protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(n))
		b = h.append(b)
	}
	b = protowire.AppendTag(b, payloadBody, protowire.BytesType)
	if size == 0 {
		return append(b, 0)
	}
	b = protowire.AppendVarint(b, uint64(fieldSize(anyValue, size)))
	b = protowire.AppendTag(b, anyValue, protowire.BytesType)
	return protowire.AppendVarint(b, uint64(size))
}

// AppendPayload appends an encoded Payload.
func AppendPayload(b []byte, h *Head, body []byte) []byte {
	return append(AppendHead(b, h, len(body)), body...)
}

func (h *Head) append(b []byte) []byte {
	b = appendText(b, metadataType, h.Type)
	for k, v := range h.Headers {
		b = protowire.AppendTag(b, metadataHeaders, protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(fieldSize(entryKey, len(k))+fieldSize(entryValue, len(v))))
		b = protowire.AppendTag(b, entryKey, protowire.BytesType)
		b = protowire.AppendString(b, k)
		b = protowire.AppendTag(b, entryValue, protowire.BytesType)
		b = protowire.AppendString(b, v)
	}
	return appendText(b, metadataClientIP, h.ClientIP)
}

// appendText appends a string field. As in proto3, an empty string is omitted.
func appendText(b []byte, number protowire.Number, s string) []byte {
	if s == "" {
		return b
	}
	b = protowire.AppendTag(b, number, protowire.BytesType)
	return protowire.AppendString(b, s)
}

// size returns the length of the encoded message Metadata.
func (h *Head) size() int {
	n := 0
	if h.Type != "" {
		n += fieldSize(metadataType, len(h.Type))
	}
	for k, v := range h.Headers {
		n += fieldSize(metadataHeaders, fieldSize(entryKey, len(k))+fieldSize(entryValue, len(v)))
	}
	if h.ClientIP != "" {
		n += fieldSize(metadataClientIP, len(h.ClientIP))
	}
	return n
}

// fieldSize returns the length of a field of wire type bytes.
func fieldSize(number protowire.Number, size int) int {
	return protowire.SizeTag(number) + protowire.SizeBytes(size)
}
