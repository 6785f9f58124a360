package certs

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// maxFileBytes limits a PEM file. A bundle of all public CAs has about a quarter of this size.
const maxFileBytes = 1 << 20

// Files names the PEM files of a Source and says what they are for.
type Files struct {
	Use     string // one of the inspect.Use constants
	Section string // the settings that name the files are Section.cert, Section.key and Section.ca
	Cert    string // the certificate, followed by any intermediate CAs
	Key     string
	// CA holds the CAs that issue the certificates of all nodes, including this one. If it is empty, other nodes are
	// not verified, and Hosts and Mutual are ignored.
	CA string
	// Hosts lists the names and IP addresses of the cluster. A node's certificate must be valid for one of them.
	Hosts []string
	// Mutual means that nodes also present the certificate when they dial.
	Mutual bool
}

// contents holds the data of the files.
type contents struct{ cert, key, ca string }

func (f *Files) read() (c contents, err error) {
	for _, file := range []struct {
		setting, path string
		data          *string
	}{{"cert", f.Cert, &c.cert}, {"key", f.Key, &c.key}, {"ca", f.CA, &c.ca}} {
		if file.path == "" {
			continue
		}
		b, err := readPEM(file.path)
		if err != nil {
			return c, fmt.Errorf("%s.%s: %w", f.Section, file.setting, err)
		}
		*file.data = string(b)
	}
	return c, nil
}

// hasPipe reports whether any of the files is a named pipe. Reading one again could block forever.
func (f *Files) hasPipe() bool {
	for _, path := range []string{f.Cert, f.Key, f.CA} {
		if info, err := os.Stat(path); err == nil && info.Mode()&fs.ModeNamedPipe != 0 {
			return true
		}
	}
	return false
}

// readPEM reads a file and removes the byte order mark that some Windows editors add.
func readPEM(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(b) > maxFileBytes {
		return nil, fmt.Errorf("%s exceeds the limit of %d bytes", path, maxFileBytes)
	}
	return bytes.TrimPrefix(b, []byte("\uFEFF")), err
}

// ReadCAs returns the CA certificates in a PEM file.
func ReadCAs(path string) (*x509.CertPool, error) {
	b, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	return parseCAs(path, b)
}

// parseCAs is stricter than CertPool.AppendCertsFromPEM, which skips damaged certificates. Accepting a half-written
// file would silently stop trusting one of its CAs.
func parseCAs(path string, data []byte) (*x509.CertPool, error) {
	pool, parsed := x509.NewCertPool(), 0
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		parsed++
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d in %s is invalid: %w", parsed, path, err)
		}
		pool.AddCert(c)
	}
	switch started := bytes.Count(data, []byte("-----BEGIN CERTIFICATE-----")); {
	case started == 0:
		return nil, fmt.Errorf("%s contains no PEM certificate", path)
	case parsed < started:
		return nil, fmt.Errorf("%s is truncated or damaged: %d of its %d certificates are readable", path, parsed, started)
	}
	return pool, nil
}
