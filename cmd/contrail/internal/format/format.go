// Package format formats values for command output.
package format

import "strconv"

// Plural returns n followed by noun, with an "s" appended unless n is 1.
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}
