package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/textfile"
)

// ReadPair reads a certificate with its chain and its private key from PEM files.
func ReadPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return parsePair(certFile, keyFile, cert, key)
}

// ReadAuthorities reads the certificates of authorities from a PEM file.
func ReadAuthorities(file string) (*x509.CertPool, error) {
	pem, err := textfile.ReadPEM(file)
	if err != nil {
		return nil, err
	}
	return parseAuthorities(file, pem)
}

func parsePair(certFile, keyFile string, cert, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return pair, fmt.Errorf("%s with the key %s: %w", certFile, keyFile, err)
	}
	return pair, nil
}

func parseAuthorities(file string, pem []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s holds no certificate in PEM", file)
	}
	return pool, nil
}
