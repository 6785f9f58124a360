package seglog

const (
	page  = 4096
	folio = 256 << 10 // larger ones save no more
)

var zeros [folio]byte

// Padding is the zeros to write behind the bytes from..end at the end of a log, where the file has zeros anyway. The
// caller must not change the result.
//
// The zeros fill the last page: the kernel reads a page from the disk before it changes a part of that page.
//
// With ahead, a write that begins a block of 256 KiB fills that block. Linux makes no folio larger than the write that
// needs it, and one large folio costs less CPU than many small ones (docs/adr/0016-small-costs-of-each-message.md).
// Without large folios the zeros are only a cost. With frequent syncs the disk would get most bytes twice.
func Padding(from, end int64, ahead bool) []byte {
	if ahead && -from&(folio-1) < end-from {
		return zeros[:-end&(folio-1)]
	}
	return zeros[:-end&(page-1)]
}
