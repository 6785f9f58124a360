//go:build !linux

package main

import (
	"errors"

	"github.com/spf13/cobra"
)

// These commands need Linux's scheduler interfaces.
func busyCommand() *cobra.Command    { return onLinux("busy") }
func machineCommand() *cobra.Command { return onLinux("machine") }

func onLinux(name string) *cobra.Command {
	return &cobra.Command{Use: name, Hidden: true, RunE: func(*cobra.Command, []string) error {
		return errors.New("this command requires Linux")
	}}
}
