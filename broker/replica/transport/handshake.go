package transport

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
)

// FORMAT of the handshake. Integers are little-endian, and each field is followed by its size in bytes.
//
//	dialer:   hello
//	acceptor: verdict 1 | hello | proof 32
//	dialer:   verdict 1 | proof 32
//	acceptor: verdict 1
//
//	hello: "CONTRAIL" 8 | version 1 | length of cluster 1 | node 8 | to 8 | incarnation 8 | nonce 32 | purpose 1 | cluster
//	proof: HMAC-SHA256, keyed with the cluster key, of: label | role 1 | TLS binding 32 | dialer's hello | acceptor's hello
//
// The purpose is 0 for messages and 1 for a stream; the acceptor echoes it. A nonzero verdict ends the
// handshake. "to" is the node that the sender expects to reach. The role makes the two proofs differ, which
// prevents reflecting a proof back to its sender. Without TLS, the binding is all zeros.
// The nonce of a node that has TLS starts with hasTLSMark, and is otherwise random.
const (
	version        = 2
	magic          = "CONTRAIL"
	proofLabel     = "contrail node handshake 1"
	nonceBytes     = 32
	helloHead      = 35 + nonceBytes
	maxClusterName = 255

	forMessages = 0
	forStream   = 1

	roleDialer   = 'D'
	roleAcceptor = 'A'
)

// hasTLSMark lets two nodes that have TLS notice that someone has pushed them to plaintext. The proofs cover it, so it cannot
// be removed without the key. It is in the nonce because releases up to 0.7.0, which never send it, accept any nonce. TLS
// 1.3 protects itself in the same way (RFC 8446, 4.1.3).
const hasTLSMark = "HAS TLS\x01"

// verdict is one side's handshake result: welcome, or the reason for rejecting the other side.
type verdict byte

const (
	welcome verdict = iota
	otherVersion
	otherCluster
	otherNode
	otherKey
	notVetted
	noStreams
	manyStreams
	needlessPlaintext
)

var verdicts = [...]string{"welcome", "protocol version mismatch", "cluster name mismatch", "node ID mismatch",
	"cluster key mismatch", "node or incarnation not accepted", "streams are not supported",
	"too many streams from this node", "plaintext between nodes that have TLS"}

func (v verdict) String() string {
	if int(v) < len(verdicts) {
		return verdicts[v]
	}
	return fmt.Sprintf("verdict %d", byte(v))
}

// hello is the first handshake message of each side.
type hello struct {
	version               uint8
	node, to, incarnation uint64
	nonce                 [nonceBytes]byte
	purpose               uint8
	cluster               string
}

func (h *hello) append(dst []byte) []byte {
	dst = append(append(dst, magic...), h.version, uint8(len(h.cluster)))
	dst = binary.LittleEndian.AppendUint64(dst, h.node)
	dst = binary.LittleEndian.AppendUint64(dst, h.to)
	dst = binary.LittleEndian.AppendUint64(dst, h.incarnation)
	return append(append(append(dst, h.nonce[:]...), h.purpose), h.cluster...)
}

func (h *hello) hasTLS() bool { return string(h.nonce[:len(hasTLSMark)]) == hasTLSMark }

// readHello reads a hello from r, without reading ahead.
func readHello(r io.Reader) (hello, error) {
	var h hello
	var b [helloHead + maxClusterName]byte
	if _, err := io.ReadFull(r, b[:helloHead]); err != nil {
		return h, fmt.Errorf("handshake: %w", err)
	}
	if string(b[:8]) != magic {
		return h, fmt.Errorf("handshake starts with %q, expected %q", b[:8], magic)
	}
	h.version = b[8]
	h.node, h.to = binary.LittleEndian.Uint64(b[10:]), binary.LittleEndian.Uint64(b[18:])
	h.incarnation = binary.LittleEndian.Uint64(b[26:])
	copy(h.nonce[:], b[34:])
	h.purpose = b[helloHead-1]
	cluster := b[helloHead : helloHead+int(b[9])]
	if _, err := io.ReadFull(r, cluster); err != nil {
		return h, fmt.Errorf("handshake: %w", err)
	}
	h.cluster = string(cluster)
	return h, nil
}

// identity holds this node's credentials for the handshake.
type identity struct {
	cluster           string
	node, incarnation uint64
	key, secondaryKey []byte
	hasTLS            bool
	vet               func(node, incarnation uint64) error
}

// rejection is the error for a peer that this node rejected.
type rejection struct {
	verdict verdict
	node    uint64
	reason  string
}

func (r *rejection) Error() string { return fmt.Sprintf("node %d rejected: %s", r.node, r.reason) }

func (id *identity) hello(to uint64, purpose uint8) hello {
	h := hello{version: version, node: id.node, to: to, incarnation: id.incarnation, purpose: purpose,
		cluster: id.cluster}
	_, _ = rand.Read(h.nonce[:]) // never fails
	if id.hasTLS {
		copy(h.nonce[:], hasTLSMark)
	}
	return h
}

// check validates a peer's hello, which arrived on conn. from is the expected node, or 0 to accept any other node.
func (id *identity) check(conn net.Conn, h *hello, from uint64) error {
	switch {
	case h.version != version:
		return &rejection{otherVersion, h.node, fmt.Sprintf("peer has protocol version %d, this node has %d", h.version, version)}
	case h.cluster != id.cluster:
		return &rejection{otherCluster, h.node, fmt.Sprintf("peer is in cluster %q, this node is in %q", h.cluster, id.cluster)}
	case h.to != id.node:
		return &rejection{otherNode, h.node, fmt.Sprintf("peer expects node %d, this is node %d", h.to, id.node)}
	case h.node == id.node || h.node == 0:
		return &rejection{otherNode, h.node, fmt.Sprintf("peer claims to be node %d, this is node %d", h.node, id.node)}
	case from != 0 && h.node != from:
		return &rejection{otherNode, h.node, fmt.Sprintf("peer claims to be node %d, expected node %d", h.node, from)}
	case id.hasTLS && h.hasTLS() && !usesTLS(conn):
		return &rejection{needlessPlaintext, h.node, "both nodes have TLS, but the TLS handshake was interrupted"}
	}
	return nil
}

// prove computes the proof for one role.
func prove(key []byte, role byte, binding, dialer, acceptor []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(proofLabel))
	mac.Write([]byte{role})
	mac.Write(binding)
	mac.Write(dialer)
	mac.Write(acceptor)
	return mac.Sum(nil)
}

// authenticate verifies the peer's proof, and then vets its node ID and incarnation.
func (id *identity) authenticate(h *hello, proof []byte, role byte, binding, dialer, acceptor []byte) error {
	madeWith := func(key []byte) bool { return hmac.Equal(proof, prove(key, role, binding, dialer, acceptor)) }
	if !madeWith(id.key) && (len(id.secondaryKey) == 0 || !madeWith(id.secondaryKey)) {
		return &rejection{otherKey, h.node, "peer has a different cluster key"}
	}
	if id.vet == nil {
		return nil
	}
	if err := id.vet(h.node, h.incarnation); err != nil {
		return &rejection{notVetted, h.node, err.Error()}
	}
	return nil
}

// reject sends the peer the verdict if err is a rejection. It returns err.
func reject(w io.Writer, err error) error {
	if r, ok := errors.AsType[*rejection](err); ok {
		_, _ = w.Write([]byte{byte(r.verdict)}) // best effort; the connection is closed anyway
	}
	return err
}

func readVerdict(r io.Reader) error {
	var b [1]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return fmt.Errorf("handshake: peer closed the connection: %w", err)
	}
	if v := verdict(b[0]); v != welcome {
		return fmt.Errorf("handshake: peer rejected this node: %v", v)
	}
	return nil
}

// dial performs the dialer's side of the handshake with node to, and returns that node's hello.
func (id *identity) dial(conn net.Conn, to uint64, purpose uint8) (*hello, error) {
	binding, err := bindingOf(conn)
	if err != nil {
		return nil, err
	}
	own := id.hello(to, purpose)
	dialer := own.append(nil)
	if _, err := conn.Write(dialer); err != nil {
		return nil, err
	}
	if err := readVerdict(conn); err != nil {
		return nil, err
	}
	theirs, err := readHello(conn)
	if err != nil {
		return nil, err
	}
	var proof [sha256.Size]byte
	if _, err := io.ReadFull(conn, proof[:]); err != nil {
		return nil, err
	}
	acceptor := theirs.append(nil)
	if err := id.check(conn, &theirs, to); err != nil {
		return nil, reject(conn, err)
	}
	if err := id.authenticate(&theirs, proof[:], roleAcceptor, binding, dialer, acceptor); err != nil {
		return nil, reject(conn, err)
	}
	if _, err := conn.Write(append([]byte{byte(welcome)},
		prove(id.key, roleDialer, binding, dialer, acceptor)...)); err != nil {
		return nil, err
	}
	return &theirs, readVerdict(conn)
}

// accept performs the acceptor's side of the handshake and returns the dialer's hello. The caller
// sends the final verdict once it is ready to receive.
func (id *identity) accept(conn net.Conn) (*hello, error) {
	binding, err := bindingOf(conn)
	if err != nil {
		return nil, err
	}
	theirs, err := readHello(conn)
	if err != nil {
		return nil, err
	}
	if err := id.check(conn, &theirs, 0); err != nil {
		return nil, reject(conn, err)
	}
	own := id.hello(theirs.node, theirs.purpose)
	dialer, acceptor := theirs.append(nil), own.append(nil)
	answer := append([]byte{byte(welcome)}, acceptor...)
	if _, err := conn.Write(append(answer, prove(id.key, roleAcceptor, binding, dialer, acceptor)...)); err != nil {
		return nil, err
	}
	if err := readVerdict(conn); err != nil {
		return nil, err
	}
	var proof [sha256.Size]byte
	if _, err := io.ReadFull(conn, proof[:]); err != nil {
		return nil, err
	}
	if err := id.authenticate(&theirs, proof[:], roleDialer, binding, dialer, acceptor); err != nil {
		return nil, reject(conn, err)
	}
	return &theirs, nil
}

// writeVerdict sends the final verdict.
func writeVerdict(conn net.Conn, v verdict) error {
	_, err := conn.Write([]byte{byte(v)})
	return err
}

// bindingOf returns a value that is unique to conn's TLS session, so that a man in the middle
// cannot relay the proofs. Without TLS it returns zeros.
func bindingOf(conn net.Conn) ([]byte, error) {
	tc, ok := conn.(*tls.Conn)
	if !ok {
		return make([]byte, sha256.Size), nil
	}
	if err := tc.Handshake(); err != nil {
		return nil, fmt.Errorf("TLS: %w", err)
	}
	state := tc.ConnectionState()
	return state.ExportKeyingMaterial("EXPORTER-contrail-node", nil, sha256.Size)
}
