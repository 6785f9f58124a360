package dev

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"
)

// The shell exits while its child is still starting sleep, which is when the child's environment cannot be read.
func TestAProcessThatIsStartingIsKilled(t *testing.T) {
	mark := fmt.Sprint(markVariable, "=", os.Getpid())
	defer killMarked(mark)
	for round := range 100 {
		reader, writer, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("sh", "-c", "env env env sleep 600 &")
		cmd.Env, cmd.Stdout = append(os.Environ(), mark), writer
		if err := cmd.Run(); err != nil {
			t.Fatal(err)
		}
		writer.Close()
		killMarked(mark)
		_ = reader.SetReadDeadline(time.Now().Add(10 * time.Second))
		if _, err := reader.Read(make([]byte, 1)); os.IsTimeout(err) {
			t.Fatalf("the child outlived round %d", round)
		}
		reader.Close()
	}
}
