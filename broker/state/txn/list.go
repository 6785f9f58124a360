package txn

// none is the slot index that ends a list.
const none = int32(-1)

// slot stores an open half message. It uses indexes instead of pointers, so the garbage collector
// does not have to scan the slots.
type slot struct {
	offset, position int64
	stored, checked  int64 // Unix milliseconds; checked is 0 before the first check
	immunity         int64 // milliseconds
	wake             int64 // scheduled due time, or 0; used only by the leader and not saved
	size, checks     int32
	group            int32
	missed           uint32 // checks in a row that no producer received; used only by the leader and not saved
	// see Half.Sum; not saved, because the saved form must depend only on the log and old checkpoints lack it
	sum      uint32
	all, own link // links in the table's list and in the producer group's list
}

type link struct{ prev, next int32 }

// list is a doubly linked list of slots, in ascending offset order.
type list struct {
	head, tail int32
	n          int
}

func newList() list { return list{none, none, 0} }

// linkFunc selects which of a slot's links a list uses.
type linkFunc func(*slot) *link

func tableLink(s *slot) *link { return &s.all }
func groupLink(s *slot) *link { return &s.own }

func (l *list) push(slots []slot, i int32, p linkFunc) {
	*p(&slots[i]) = link{l.tail, none}
	if l.tail == none {
		l.head = i
	} else {
		p(&slots[l.tail]).next = i
	}
	l.tail = i
	l.n++
}

func (l *list) remove(slots []slot, i int32, p linkFunc) {
	k := *p(&slots[i])
	if k.prev == none {
		l.head = k.next
	} else {
		p(&slots[k.prev]).next = k.next
	}
	if k.next == none {
		l.tail = k.prev
	} else {
		p(&slots[k.next]).prev = k.prev
	}
	l.n--
}
