package main

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// touchMemory writes to n bytes of new memory and frees them. If a virtual machine's host reclaims unused memory, the
// first use of each page is expensive (17 µs was measured, and a 1 KB message uses a third of a page). A row would
// then measure the growth of the page cache instead of the broker. Touching the memory first removes that cost for all
// systems.
func touchMemory(n int64) error {
	const chunk = 256 << 20
	var held [][]byte
	defer func() {
		for _, b := range held {
			_ = unix.Munmap(b)
		}
	}()
	for ; n > 0; n -= chunk {
		b, err := unix.Mmap(-1, 0, chunk, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
		if err != nil {
			return fmt.Errorf("touch memory: %w", err)
		}
		held = append(held, b)
		for i := 0; i < len(b); i += 4096 {
			b[i] = 1
		}
	}
	return nil
}
