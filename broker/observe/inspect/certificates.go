package inspect

// Uses of a certificate.
const (
	UseClients     = "clients" // the broker, name server and gRPC ports
	UseConsole     = "console"
	UseReplication = "replication"
)

// Certificate is a TLS certificate that a node presents.
type Certificate struct {
	// What the certificate protects: clients (the broker, name server and gRPC ports), console or replication.
	Use     string   `json:"use"`
	Subject string   `json:"subject"` // distinguished name of the certificate
	Issuer  string   `json:"issuer"`  // distinguished name of its issuer
	Hosts   []string `json:"hosts"`   // names and IP addresses for which it is valid
	// When the certificate expires, or a CA that it depends on if that is earlier, Unix ms.
	ExpiresAt int64 `json:"expiresAt"`
	ValidFrom int64 `json:"validFrom"` // start of the validity period that ends at expiresAt, Unix ms
	// Subject of the CA that expires at expiresAt; absent if the certificate itself expires first.
	ExpiringCA string `json:"expiringCA,omitempty"`
	File       string `json:"file,omitempty"` // path of the certificate on the node; absent if it is generated
	LoadedAt   int64  `json:"loadedAt"`       // when the node started to use it, Unix ms
	// Whether the node generated the certificate at startup, in which case it needs no renewal.
	Generated bool `json:"generated,omitempty"`
	// Why the node cannot load the current files and still uses this certificate; absent if there is no problem.
	ReloadError string `json:"reloadError,omitempty"`
}
