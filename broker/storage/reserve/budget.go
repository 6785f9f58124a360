package reserve

// A Class is a kind of work. As the disk fills, the classes stop in ascending order. Replicas exchange these numbers.
type Class int

const (
	Sends        Class = iota // new messages, which never use the reserve
	Redeliveries              // copies of accepted messages: retries, dead letters, due timers and committed transactions
	Progress                  // leases, acks, locks and offsets
	Upkeep                    // commands, deletions, and the copies that let a segment be deleted
	Nothing                   // not even upkeep fits; what is left is for votes and checkpoints
)

// Room holds the bytes that each class may still write.
type Room [Nothing]int64

// A budget divides the space at one moment.
type budget struct {
	segment    int64
	free, size int64
	needed     int64 // the size that the claims call for
	target     int64 // at least needed, so that the shares stay the same when another program fills the disk
	upkeep     int64 // the part of target that only Upkeep may use
	headroom   int64 // free space that sends leave for the trail, the delivery journal and small files
}

// budget sizes the reserve by the space that the replicas can use at all, so that a small or shared disk has room for sends.
func (r *Reserve) budget(free int64) budget {
	usable, copying := max(free, 0)+r.size, int64(0)
	for _, c := range r.claims {
		usable += c.Bytes
		if c.Copies { // counted once, because each copy frees its segment for the next
			copying = r.segment + r.segment/2
		}
	}
	working := min(int64(len(r.claims))*r.segment, usable/8)
	b := budget{segment: r.segment, free: free, size: r.size, headroom: min(r.segment/4, usable/32)}
	b.needed = min(working+copying, usable/3)
	b.target = max(b.needed, r.peak)
	b.upkeep = min(copying+working/4, b.target*3/4)
	return b
}

func (b budget) room(allocated int64) (room Room) {
	all := allocated + b.free + b.size
	shared := Room{
		Sends:        all - b.target - b.headroom,
		Redeliveries: all - (b.target+b.upkeep)/2,
		Progress:     all - b.upkeep,
		Upkeep:       all - min(b.upkeep/16, drawBytes),
	}
	// A log's own files cannot refill the reserve. However much the reserve lacks, each class can use them up to this rest.
	rest := Room{Sends: b.segment / 4, Redeliveries: b.segment / 8, Progress: b.segment / 16, Upkeep: 1 << 10}
	for c := range room {
		room[c] = max(shared[c], allocated-rest[c], 0)
	}
	return room
}
