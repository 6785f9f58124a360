package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	fileName     = "node"
	maxFileBytes = 1 << 20
	version      = 1
)

// file is the content of the identity file in the data directory.
type file struct {
	Version     int               `json:"version"`
	Node        uint64            `json:"node"`
	Incarnation uint64            `json:"incarnation"`
	Peers       map[uint64]uint64 `json:"peers"` // incarnation by node ID
	// Groups holds the initial members of each broker group that has a replica on this node.
	Groups map[string][]uint64 `json:"groups,omitempty"`
}

// Identity holds this node's incarnation and those of its peers. It is safe for concurrent use.
type Identity struct {
	fs   vfs.FS
	path string
	mu   sync.Mutex
	file file
}

// ErrWiped is returned for a peer whose incarnation has changed.
var ErrWiped = errors.New("the node lost its data directory")

// Open reads the identity of node from dir, or creates it on the first start.
func Open(fsys vfs.FS, dir string, node uint64) (*Identity, error) {
	i := &Identity{fs: fsys, path: filepath.Join(dir, fileName)}
	err := statefile.ReadEither(fsys, i.path, maxFileBytes, &i.file)
	if errors.Is(err, fs.ErrNotExist) {
		i.file = file{Version: version, Node: node, Incarnation: rand.Uint64(), Peers: map[uint64]uint64{}}
		return i, i.saveLocked()
	}
	switch {
	case err != nil:
		return nil, err
	case i.file.Version != version:
		return nil, fmt.Errorf("%s has unsupported version %d, expected %d", i.path, i.file.Version, version)
	case i.file.Node != node:
		return nil, fmt.Errorf("%s belongs to node %d, but this node is configured as %d", i.path, i.file.Node, node)
	}
	if i.file.Peers == nil {
		i.file.Peers = map[uint64]uint64{}
	}
	return i, nil
}

// Incarnation returns this node's incarnation.
func (i *Identity) Incarnation() uint64 { return i.file.Incarnation }

// Vet records the incarnation of a new peer, and returns ErrWiped if a known peer's incarnation has
// changed.
func (i *Identity) Vet(node, incarnation uint64) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	known, ok := i.file.Peers[node]
	if ok && known != incarnation {
		return fmt.Errorf("node %d has incarnation %x, expected %x: %w; it can rejoin under a new id", node,
			incarnation, known, ErrWiped)
	}
	if ok {
		return nil
	}
	i.file.Peers[node] = incarnation
	if err := i.saveLocked(); err != nil {
		delete(i.file.Peers, node)
		return fmt.Errorf("remember node %d: %w", node, err)
	}
	return nil
}

// ErrLogGone is returned for a replica whose log has disappeared. It must not vote without the
// entries that it acknowledged.
var ErrLogGone = errors.New("the replica's log is missing")

// Check returns an error if it is unsafe to open this node's replica of group. initial lists the
// configured initial members, and empty means that the replica has no log.
func (i *Identity) Check(group string, initial []uint64, empty bool) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	known, ok := i.file.Groups[group]
	if !ok {
		return nil
	}
	if empty {
		return fmt.Errorf("broker group %s: %w: check that the disk is mounted; if it is lost, add the node again under a new id", group, ErrLogGone)
	}
	for _, id := range initial {
		if !slices.Contains(known, id) {
			return fmt.Errorf("broker group %s was founded by nodes %v, but the configuration lists %v: do not list nodes that were added later as founders, or they may form a separate group", group, known, initial)
		}
	}
	return nil
}

// Has reports whether Opened was ever called for group.
func (i *Identity) Has(group string) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	_, ok := i.file.Groups[group]
	return ok
}

// Opened records that this node has a replica of group. Call it before the replica receives any messages.
func (i *Identity) Opened(group string, initial []uint64) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if _, ok := i.file.Groups[group]; ok {
		return nil
	}
	if i.file.Groups == nil {
		i.file.Groups = map[string][]uint64{}
	}
	i.file.Groups[group] = initial
	if err := i.saveLocked(); err != nil {
		delete(i.file.Groups, group)
		return fmt.Errorf("remember broker group %s: %w", group, err)
	}
	return nil
}

func (i *Identity) saveLocked() error { return statefile.WriteTwice(i.fs, i.path, &i.file) }

// Forget removes the identity in dir. That is safe only when all of the node's replicas start a new epoch, in which they
// have neither voted nor acknowledged anything.
func Forget(fsys vfs.FS, dir string) error {
	return statefile.RemoveBoth(fsys, filepath.Join(dir, fileName))
}
