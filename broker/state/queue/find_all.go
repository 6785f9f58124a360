package queue

import (
	"errors"
	"io/fs"
	"slices"
)

// FindAll returns, for each key, the log positions of the messages of a topic that may have it. Like Find, it matches by
// hash, so the caller must check each message. It reads the keys of the active segment once for all keys, where Find
// would read them once for each.
func (x *Index) FindAll(topic string, keys []string) (map[string][]int64, error) {
	byHash, seed := map[uint64][]int64{}, topicKeySeed(topic)
	for _, key := range keys {
		byHash[keyHash(seed, []byte(key))] = nil
	}
	x.mu.RLock()
	segments := slices.Concat(x.retained, x.segments)
	x.mu.RUnlock()
	for _, s := range segments {
		if err := s.findAll(byHash); err != nil && !errors.Is(err, fs.ErrClosed) { // closed if retention deleted it
			return nil, err
		}
	}
	found := map[string][]int64{}
	for _, key := range keys {
		found[key] = byHash[keyHash(seed, []byte(key))]
	}
	return found, nil
}

// findAll appends the segment's positions to the entries of byHash.
func (s *segmentIndex) findAll(byHash map[uint64][]int64) error {
	// The lock blocks the writer, so test a bitmap before the slower map.
	var wanted [1 << 10]uint64
	for h := range byHash {
		wanted[h>>6&1023] |= 1 << (h & 63)
	}
	s.mu.RLock()
	side := s.side
	if side == nil {
		s.keys.all(func(keys []keyEntry) {
			for i := range keys {
				if h := keys[i].hash; wanted[h>>6&1023]&(1<<(h&63)) != 0 {
					if positions, ok := byHash[h]; ok {
						byHash[h] = append(positions, keys[i].pos)
					}
				}
			}
		})
	}
	s.mu.RUnlock()
	if side == nil {
		return nil
	}
	for h, positions := range byHash {
		more, err := side.find(h)
		if err != nil {
			return err
		}
		byHash[h] = append(positions, more...)
	}
	return nil
}
