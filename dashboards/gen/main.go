// Command gen writes the dashboards to the current directory.
package main

import (
	"fmt"
	"os"

	"github.com/contrailmq/contrail/dashboards"
)

func main() {
	for _, b := range dashboards.All() {
		text, err := b.JSON()
		if err == nil {
			err = os.WriteFile(b.File, text, 0o644)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}
