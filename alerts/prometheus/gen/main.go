// Command gen writes the Prometheus rule file, its tests and the Helm chart's rules. Run it in alerts/prometheus.
package main

import (
	"fmt"
	"os"

	"github.com/contrailmq/contrail/alerts/prometheus"
)

func main() {
	for name, make := range prometheus.Files {
		b, err := make()
		if err == nil {
			err = os.WriteFile(name, b, 0o644)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}
