package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// stopTimeout is how long an interrupted command may take to end before it is killed.
const stopTimeout = 10 * time.Second

// signalled is what shells add to the number of the signal that has ended a command.
const signalled = 128

const interruptedStatus = signalled + int(syscall.SIGINT)

// checkCommand fails for a command that cannot be started, before a node is started for it.
func checkCommand(command []string) error {
	if len(command) == 0 {
		return nil
	}
	_, err := newCommand(context.Background(), command)
	if _, notFound := errors.AsType[*exec.Error](err); notFound && strings.Contains(command[0], " ") {
		return fmt.Errorf("%w; write the command without quotes, or pass it to %s", err, shell)
	}
	return err
}

// runCommand runs a command with this process's streams. It returns an ExitStatus if the command fails.
func runCommand(ctx context.Context, command []string, variables []variable) error {
	cmd, err := newCommand(ctx, command)
	if err != nil {
		return err
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(withVariables(os.Environ(), variables), cmd.Env...)
	err = runTree(ctx, cmd)
	exit, failed := errors.AsType[*exec.ExitError](err)
	if !failed {
		return err
	}
	return statusOf(exit)
}

func withVariables(environ []string, variables []variable) []string {
	for _, v := range variables {
		isEntry := func(entry string) bool {
			name, _, _ := strings.Cut(entry, "=")
			return sameVariable(name, v.name)
		}
		if v.optional && slices.ContainsFunc(environ, isEntry) {
			continue
		}
		environ = slices.DeleteFunc(environ, isEntry)
		if v.value != "" {
			environ = append(environ, v.name+"="+v.value)
		}
	}
	return environ
}
