package catalog

import (
	"cmp"
	"crypto/md5" //nolint:gosec // the protocol identifies contents by MD5
	"encoding/hex"
	"strings"
	"unsafe"
)

// DefaultNamespace is the namespace of keys that name none.
const DefaultNamespace = "public"

// Key names a configuration. Case counts.
type Key struct {
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	DataID    string `json:"dataId"`
}

// Canonical returns the key with the default namespace spelled out. The catalog stores only
// canonical keys.
func (k Key) Canonical() Key {
	k.Namespace = cmp.Or(k.Namespace, DefaultNamespace)
	return k
}

// String returns "namespace/group/dataId".
func (k Key) String() string {
	return k.Canonical().Namespace + "/" + k.Group + "/" + k.DataID
}

// Compare orders keys by namespace, group and data ID.
func (k Key) Compare(o Key) int {
	if n := strings.Compare(k.Namespace, o.Namespace); n != 0 {
		return n
	}
	if n := strings.Compare(k.Group, o.Group); n != 0 {
		return n
	}
	return strings.Compare(k.DataID, o.DataID)
}

// MD5 identifies a content. The zero value stands for a missing configuration.
type MD5 [md5.Size]byte

// Sum returns the MD5 of a content.
func Sum(content string) MD5 {
	return md5.Sum(unsafe.Slice(unsafe.StringData(content), len(content))) //nolint:gosec // Sum only reads; a conversion would copy
}

// ParseMD5 reads the text that a client sent. The empty text gives the zero value. Any other
// text that is not 32 lower-case hexadecimal digits gives a value that differs from that of every
// content.
func ParseMD5(text string) (sum MD5) {
	if text == "" {
		return sum
	}
	if len(text) == hex.EncodedLen(len(sum)) && !strings.ContainsAny(text, "ABCDEF") {
		if _, err := hex.Decode(sum[:], []byte(text)); err == nil && sum != (MD5{}) {
			return sum
		}
	}
	return unknownMD5()
}

// unknownMD5 returns a sum that no content has.
func unknownMD5() MD5 { return MD5{md5.Size - 1: 1} }

// Append appends 32 lower-case hexadecimal digits to b, or nothing for the zero value.
func (m MD5) Append(b []byte) []byte {
	if m == (MD5{}) {
		return b
	}
	return hex.AppendEncode(b, m[:])
}

// String returns the text of [MD5.Append].
func (m MD5) String() string { return string(m.Append(make([]byte, 0, 2*md5.Size))) }

// IsCipher reports whether the data ID asks SDKs to encrypt the content.
func (k Key) IsCipher() bool { return strings.HasPrefix(k.DataID, "cipher-") }

// LacksDataKey reports whether the data ID asks for encryption, and v is a content without a data
// key. Servers never encrypt, so such a content is usually a secret in the clear. v may be nil.
func (k Key) LacksDataKey(v *Version) bool {
	return k.IsCipher() && v != nil && v.HasContent() && v.DataKey == ""
}
