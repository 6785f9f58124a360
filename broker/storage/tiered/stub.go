package tiered

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// stub describes an offloaded segment. It is stored as JSON in NNN.away and NNN-CHECKSUM.gone files.
type stub struct {
	Object string   `json:"object"` // name in the store
	Size   int64    `json:"size"`
	Head   []byte   `json:"head"`   // first headBytes bytes of the segment
	Blocks []uint32 `json:"blocks"` // CRC-32C of each block
}

const (
	segmentExt   = ".seg"
	stubExt      = ".away"
	deletedExt   = ".gone"
	headBytes    = 64 // the segment header, which is all that startup reads
	blockBytes   = 2 << 20
	maxStubBytes = 1 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// stubName returns the name of a segment's stub file.
func stubName(name string) string { return strings.TrimSuffix(name, segmentExt) + stubExt }

func isSegment(name string) bool { return filepath.Ext(name) == segmentExt }

func readStub(disk vfs.FS, name string) (*stub, error) {
	b, err := vfs.ReadFile(disk, name, maxStubBytes)
	if err != nil {
		return nil, err
	}
	n := new(stub)
	err = json.Unmarshal(b, n)
	if err == nil && (len(n.Head) != headBytes || len(n.Blocks) != blockCount(n.Size)) {
		err = errors.New("invalid header length or block count")
	}
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", name, err)
	}
	return n, nil
}

func blockCount(size int64) int { return int((size + blockBytes - 1) / blockBytes) }

func (n *stub) write(disk vfs.FS, name string) error {
	b, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(disk, name, b)
}

// block returns the offset and size of block i.
func (n *stub) block(i int) (from, size int64) {
	from = int64(i) * blockBytes
	return from, min(blockBytes, n.Size-from)
}

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }
