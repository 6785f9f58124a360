package fork

import (
	"encoding/json"
	"sort"
	"time"

	"github.com/contrailmq/contrail/broker/state/queue"
)

// A Point is the end of the part of a log that was inherited from another.
type Point struct {
	Pos    int64 `json:"position"` // the first position that may have been reused
	Micros int64 `json:"micros"`   // when the log continued, in Unix microseconds
}

// Setting is the name of the catalog setting that lists the points of restores and forced starts. Those of promotions are in the site's history.
const Setting = "forks"

// minDoubt is how long a point matters even if retention has deleted it.
const minDoubt = 24 * time.Hour

// Decode returns the points in the value of Setting.
func Decode(value []byte) (points []Point) {
	_ = json.Unmarshal(value, &points) // an absent setting has none
	return points
}

// Encode is the reverse of Decode.
func Encode(points []Point) []byte {
	value, _ := json.Marshal(points)
	return value
}

// Earliest returns the lowest of the points that still matter for a topic. firstPos is the start of the retained log, and
// keepFor the topic's own retention. A point stops mattering once retention has deleted the messages that followed it, because
// a consumer that arrives later has lost those anyway.
func Earliest(points []Point, now time.Time, firstPos int64, keepFor time.Duration) (earliest Point, ok bool) {
	for _, p := range points {
		if (firstPos <= p.Pos || now.Sub(time.UnixMicro(p.Micros)) < max(minDoubt, keepFor)) && (!ok || p.Pos < earliest.Pos) {
			earliest, ok = p, true
		}
	}
	return earliest, ok
}

// Offset returns the first retained offset of q that was assigned after the point, or the end of q if there is none. A row
// that cannot be read can only lower the result.
func (p Point) Offset(q *queue.Queue) int64 {
	from, end, _ := q.Bounds()
	return from + int64(sort.Search(int(end-from), func(i int) bool {
		rows, _ := q.Rows(nil, from+int64(i), 1)
		return len(rows) == 0 || rows[0].Pos >= p.Pos
	}))
}
