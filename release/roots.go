package main

import (
	"encoding/pem"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// rootsPath is the first place where Go programs on Linux look for certificate authorities.
const rootsPath = "etc/ssl/certs/ca-certificates.crt"

// rootCertificates returns the certificate authorities of Mozilla as PEM. They come from a module,
// not from the machine, so that each build has the same ones.
func rootCertificates() []byte {
	text := []byte("# From the root store of Mozilla (NSS), under the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/\n")
	for root := range bundle.Roots() {
		if root.Constraint == nil { // PEM cannot say that an authority is trusted only in part
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}
