package shard

import (
	"cmp"
	"math"
	"time"
)

// Retention holds the limits beyond which a shard deletes messages.
type Retention struct {
	Age     time.Duration
	Bytes   int64         // 0 means no limit
	Letters time.Duration // retention period of dead letters; it has an effect only if it exceeds Age
	// Paused suspends deletion and offloading, because the limits may be out of date.
	Paused bool
}

// retention returns the limits that apply now.
func (o *Options) retention() Retention {
	if o.Retention != nil {
		return o.Retention()
	}
	return Retention{Age: o.RetentionAge, Bytes: o.RetentionBytes, Letters: o.LetterRetention}
}

// letterAge returns the retention period of dead letters, which is at least that of other messages.
func (r Retention) letterAge() time.Duration { return max(r.Letters, r.Age) }

// Stricter reports whether r deletes any message earlier than other does.
func (r Retention) Stricter(other Retention) bool {
	return r.Age < other.Age || r.letterAge() < other.letterAge() ||
		r.Bytes > 0 && (other.Bytes == 0 || r.Bytes < other.Bytes)
}

// A vote says what a replica would delete by its own clock and settings. The zero value deletes nothing.
type vote struct {
	Paused  bool  `json:"paused,omitempty"`
	Now     int64 `json:"now"`     // for the topics' own retention, in Unix milliseconds; 0 if the clock is in doubt
	Log     int64 `json:"log"`     // position before which the log is beyond its limits
	Aged    int64 `json:"aged"`    // the same by age alone
	Letters int64 `json:"letters"` // the same for dead letters
	Bytes   int64 `json:"bytes"`   // Retention.Bytes

	// Keeps reports whether the replica keeps unfinished work. If so, it would still delete the work before Overdue because of
	// its age, and that before Released for lack of space.
	Keeps    bool  `json:"keeps,omitempty"`
	Overdue  int64 `json:"overdue,omitempty"`
	Released int64 `json:"released,omitempty"`
	// Outgrown is the position before which the work is too much for this disk, whatever other programs store there.
	Outgrown int64 `json:"outgrown,omitempty"`
}

// releasing returns v with Overdue and Released set even if the replica keeps no unfinished work.
func (v vote) releasing() vote {
	if !v.Keeps {
		v.Overdue, v.Released = v.Log, v.Log
	}
	return v
}

// keptFiles is the read-only view of the keeper's files. It is safe for concurrent use.
type keptFiles interface {
	all() []*keptFile
	bytes() int64
	limited(f *keptFile) bool
	limitedBytes() int64
	liteStart() int64
	unfinishedBytes() int64
}

// voter works out what this replica would delete by its own clock and settings. It deletes nothing.
type voter struct {
	*env

	role  role
	clock *clockWatch
	disk  interface {
		low() bool
		spare() int64
		shares() (foreign, modest int64)
	}
	kept          keptFiles
	archivedBytes func() int64

	firstLimits Retention // the first that applied after the start; a shorter one is deliberate, and does not wait for the clock
}

// voteFor returns what r deletes at the given time. A segment is beyond the limits if its newest message is older than
// r.Age, or if it is the oldest while the log and the retained files exceed r.Bytes. The archive and unfinished work do
// not count, because they must not push out messages. With tiered storage only the age counts. The active segment always stays.
// It is safe for concurrent use.
func (s *voter) voteFor(r Retention, now time.Time) vote {
	segs, bytes := s.log.Segments(), s.log.Bytes()
	older := func(age time.Duration) (n int) {
		for n < len(segs)-1 && now.UnixMilli()-segs[n+1].CreatedMillis > age.Milliseconds() {
			n++
		}
		return n
	}
	aged := older(r.Age)
	n, each := aged, bytes/int64(len(segs))
	bytes -= s.archivedBytes()
	unexpired := bytes - int64(aged)*each
	if s.opts.Offloader == nil && r.Bytes > 0 {
		bytes += min(s.kept.limitedBytes()-s.kept.unfinishedBytes(), r.Bytes/2)
		for n < len(segs)-1 && bytes-int64(n)*each > r.Bytes {
			n++
		}
	}
	v := vote{Now: now.UnixMilli(), Log: segs[n].FirstPos, Aged: segs[aged].FirstPos, Bytes: r.Bytes}
	for _, f := range s.kept.all() {
		if now.UnixMilli()-f.Ended <= r.letterAge().Milliseconds() {
			break
		}
		v.Letters = f.To
	}
	if r.Letters > r.Age {
		n = older(r.Letters)
	}
	if n > 0 || r.Letters <= r.Age && len(s.kept.all()) == 0 {
		v.Letters = segs[n].FirstPos
	}
	s.addUnfinished(&v, r, unexpired, now)
	return v
}

// ownVote returns this replica's vote.
func (s *voter) ownVote(now time.Time) vote {
	r := s.opts.retention()
	switch {
	case r.Paused || s.role.repairing():
		return vote{Paused: true}
	case s.clock.trusted():
		return s.voteFor(r, now)
	}
	s.firstLimits = cmp.Or(s.firstLimits, r)
	if first := s.firstLimits; s.clock.jump == 0 && (r.Age < first.Age || r.letterAge() < first.letterAge()) {
		v := s.voteFor(r, now)
		v.Now = 0
		return v
	}
	v := s.voteFor(r, time.UnixMilli(0))
	// A full disk cannot wait for the clock to be confirmed, so it trusts it for one segment at a time.
	if segs := s.log.Segments(); len(segs) > 1 && s.disk.low() {
		trusting := s.voteFor(r, now)
		v.Aged = min(trusting.Aged, segs[1].FirstPos)
		v.Log, v.Letters = max(v.Log, v.Aged), max(v.Letters, min(trusting.Letters, v.Aged))
	}
	return v
}

// strictness maps smaller size limits to larger numbers, and no limit to 0. It is its own inverse.
func strictness(limit int64) int64 { return (math.MaxInt64 - limit) % math.MaxInt64 }

// AgreedRetention returns the limits that a majority of the voters enforces.
func AgreedRetention(voters []Retention) Retention {
	return Retention{
		Age:     -majorityOf(voters, func(r Retention) time.Duration { return -r.Age }),
		Letters: -majorityOf(voters, func(r Retention) time.Duration { return -r.Letters }),
		Bytes:   strictness(majorityOf(voters, func(r Retention) int64 { return strictness(r.Bytes) })),
	}
}

// Tightened returns the stricter of each limit in r and other.
func (r Retention) Tightened(other Retention) Retention {
	return Retention{Age: min(r.Age, other.Age), Letters: min(r.Letters, other.Letters),
		Bytes: strictness(max(strictness(r.Bytes), strictness(other.Bytes)))}
}
