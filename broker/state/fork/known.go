package fork

import (
	"bytes"
	"crypto/sha256"
	"fmt"
)

// KnownSetting is the name of the catalog setting that holds a Known.
const KnownSetting = "forks-known"

const (
	hashBytes = 8
	maxKnown  = 20_000 // queues of consumers, in one broker group
)

// Known lists the consumers without a committed offset, such as broadcasting ones, that have pulled from a queue at an offset of
// this log. It is stored, because they would otherwise go back to the fork whenever they reconnect.
//
// It is a concatenation of hashes, the oldest first, and is never modified in place. The hashes include all points, so a
// further fork invalidates them.
type Known []byte

// Hash returns the element of a Known for a consumer's position in a queue.
func Hash(points []Point, k Key, clientID string) Known {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %q %d %q", points, k.Group, k.Topic, k.QueueID, clientID))
	return sum[:hashBytes]
}

// Has reports whether k contains a result of Hash.
func (k Known) Has(hash Known) bool {
	for ; len(k) >= hashBytes; k = k[hashBytes:] {
		if bytes.HasPrefix(k, hash) {
			return true
		}
	}
	return false
}

// With returns k followed by more. dropped is the number of the oldest elements that the limit has pushed out.
func (k Known) With(more Known) (all Known, dropped int) {
	all = append(k[:len(k):len(k)], more...)
	dropped = max(0, len(all)/hashBytes-maxKnown)
	return all[dropped*hashBytes:], dropped
}
