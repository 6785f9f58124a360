package seglog

const (
	page  = 4096
	folio = 256 << 10 // larger folios save no additional CPU
)

var zeros [folio]byte

// Padding returns the zeros to append to a write that covers offsets [from, end) at the end of a
// log, where the file already contains zeros. The caller must not modify the result.
//
// The zeros fill the last page, because the kernel reads a page from disk before a write that
// covers only part of it.
//
// If ahead is set, a write that reaches into a new 256 KiB block is padded to the end of that
// block. Linux never allocates a folio larger than the write that needs it, and one large folio
// costs less CPU than many small ones (docs/adr/0016-small-costs-of-each-message.md). This only
// adds cost if the file system lacks large folios, or if syncs are frequent, in which case most
// bytes reach the disk twice.
func Padding(from, end int64, ahead bool) []byte {
	if ahead && -from&(folio-1) < end-from {
		return zeros[:-end&(folio-1)]
	}
	return zeros[:-end&(page-1)]
}
