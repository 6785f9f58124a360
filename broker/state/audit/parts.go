package audit

import (
	"encoding/json"
	"fmt"
)

// partReserve is the room in a record for the number of its part.
const partReserve = 100

// InParts returns the batches that store a record with all of its changes, without a Recorder. If the changes need several records,
// each has the detail "part". The record must have its time and node. writer identifies it, so that a Store skips the parts that any
// node has appended before. They must be appended in order.
func InParts(writer string, r Record) []*Batch {
	r = r.bounded()
	changes := r.Changes
	r.Count, r.Changes = 1, nil
	room := maxRecordBytes - partReserve - len(r.encode())
	parts, used := [][]Change{nil}, 0
	for _, c := range changes {
		encoded, _ := json.Marshal(c) // cannot fail for this type
		size := len(encoded) + len(",")
		if used > 0 && used+size > room {
			parts, used = append(parts, nil), 0
		}
		parts[len(parts)-1], used = append(parts[len(parts)-1], c), used+size
	}
	batches := make([]*Batch, len(parts))
	for i, part := range parts {
		r.Changes = part
		if len(parts) > 1 {
			r.Detail("part", fmt.Sprintf("%d of %d", i+1, len(parts)))
		}
		batches[i] = &Batch{r.stream(), []Entry{{Writer: writer, Number: uint64(i + 1), At: r.At, Record: r.encode()}}}
	}
	return batches
}
