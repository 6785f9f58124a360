package shard

import (
	"log/slog"

	"github.com/contrailmq/contrail/broker/storage/reserve"
)

// reserveName is the file of a replica that has a reserve of its own, as all did in earlier versions.
const reserveName = reserve.FileName

const (
	// largeEntry is the room that a class needs to be admitted at all. Small writes then stop together with large ones.
	// Otherwise a transaction's checks could run out while its commit does not fit.
	largeEntry = 5 << 20
	claimEvery = 100 // ticks after which a claim may shrink; open transactions come and go far more often
)

// diskSpace decides which classes of work this replica and its group have space for (ADR 39). Only the loop uses it, except
// for spare and short.
type diskSpace struct {
	log        *slog.Logger
	reserve    *reserve.Reserve
	name       string // of this replica's claim
	segment    int64
	allocation func() (total, unused int64) // of this replica's files
	mayCopy    func() bool
	others     func() reserve.Class // the first class that a majority and the leader have reported space for

	own        reserve.Class // the first class that this replica has space for
	group      reserve.Class // the result of others at the last tick
	credit     int64         // bytes that are admitted without asking the file system again
	dropped    int64         // size of the leader's entries that did not fit, or 0
	copies     bool          // see reserve.Claim
	ticks      int
	loggedFull bool
}

// tick refills the reserve, and updates own and group.
func (s *diskSpace) tick() {
	if s.ticks%claimEvery == 0 {
		s.reserve.Measure()
		s.copies, s.dropped = false, 0
	}
	s.ticks++
	s.copies = s.copies || s.mayCopy()
	total, unused := s.allocation()
	s.reserve.Claim(s.name, reserve.Claim{Bytes: total, Copies: s.copies})
	s.reserve.Refill()
	room := s.reserve.Room(unused)
	s.own = reserve.Sends
	for s.own < reserve.Nothing && !s.fits(room, s.own, s.dropped) {
		s.own++
	}
	s.group, s.credit = s.others(), 0
	if s.ticks%claimEvery == 0 { // not on each tick, because a nearly full disk can change back and forth
		s.logChange()
	}
}

// logChange logs that the disk has become too full for sends, or has space again.
func (s *diskSpace) logChange() {
	full := s.own != reserve.Sends
	switch {
	case full && !s.loggedFull:
		s.log.Warn("the disk has no space for new messages; contrail cluster status shows how to free some", "dir", s.name)
	case !full && s.loggedFull:
		s.log.Info("the disk has space for new messages again", "dir", s.name)
	}
	s.loggedFull = full
}

func (s *diskSpace) room() reserve.Room {
	_, unused := s.allocation()
	return s.reserve.Room(unused)
}

func (s *diskSpace) fits(room reserve.Room, c reserve.Class, n int64) bool {
	if c <= reserve.Redeliveries {
		n = max(n, min(largeEntry, s.segment/8))
	}
	return room[c] > max(n, min(entrySlack, s.segment/8)/2)
}

// admits reports whether this replica has space for n bytes of a class of work.
func (s *diskSpace) admits(c reserve.Class, n int64) bool {
	if n <= s.credit {
		s.credit -= n
		return true
	}
	room := s.room()
	s.credit = min(room[reserve.Sends]-n-largeEntry, s.segment) / 16 // other broker groups and programs share the free space
	return s.fits(room, c, n)
}

// follows reports whether a follower can store n bytes of entries. It uses the reserve only as far as the whole group
// does, so that one full disk does not spend it on sends. A follower that is behind the commit index keeps the part for
// upkeep, because it may have to free segments before it can catch up.
func (s *diskSpace) follows(n int64, behind bool) bool {
	c := min(s.group, reserve.Upkeep)
	if behind {
		c = min(c, reserve.Progress)
	}
	s.dropped = 0
	if !s.admits(c, n) {
		s.dropped = n // the next report says so, and the group moves on to the next class if it needs this replica
	}
	return s.dropped == 0
}

// low reports whether sends have no space for another segment.
func (s *diskSpace) low() bool { return s.room()[reserve.Sends] < s.segment }

// short reports whether so little is spare that files should be freed without delay.
func (s *diskSpace) short() bool { return s.spare() < 3*s.segment }

// spare returns how many bytes a copy from another replica may take.
func (s *diskSpace) spare() int64 { return s.reserve.Spare() }

// shares returns the space that is used by something other than replicas, and a quarter of one replica's part of the disk.
func (s *diskSpace) shares() (foreign, modest int64) {
	foreign, part := s.reserve.Shares()
	return foreign, part / 4
}
