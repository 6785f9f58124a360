package seglog

const (
	page  = 4096
	folio = 256 << 10 // larger ones save no more
)

var zeros [folio]byte

// Padding is the zeros to write behind the bytes from..end at the end of a log, where the file has zeros anyway. They
// must not be changed.
//
// They reach the end of the last page: the kernel reads a page from the disk before it changes a part of it.
//
// With ahead, a write that begins another 256 KiB of the file reaches their end. The page cache then takes them as one
// folio, and the next writes find it there. Linux makes no folio larger than the write that needs it, and small folios
// are half of a write's CPU. A log with frequent syncs must not write ahead: the disk would get most bytes twice.
func Padding(from, end int64, ahead bool) []byte {
	if ahead && -from&(folio-1) < end-from {
		return zeros[:-end&(folio-1)]
	}
	return zeros[:-end&(page-1)]
}
