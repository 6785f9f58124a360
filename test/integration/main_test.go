package integration

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
)

// clientsAtATime is how many clients' scenarios run side by side: they mostly wait for what is due.
const clientsAtATime = "6"

func TestMain(m *testing.M) {
	flag.Parse()
	given := false // make incidents says -parallel 1
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		err := flag.Set("test.parallel", clientsAtATime)
		if err != nil {
			panic(err)
		}
	}
	code := m.Run()
	if build.path != "" {
		_ = os.RemoveAll(filepath.Dir(build.path))
	}
	os.Exit(code)
}
