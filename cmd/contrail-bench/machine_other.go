//go:build !linux

package main

import (
	"errors"

	"github.com/spf13/cobra"
)

// machineCommand needs Linux's scheduler interfaces.
func machineCommand() *cobra.Command {
	return &cobra.Command{Use: "machine", Hidden: true, RunE: func(*cobra.Command, []string) error {
		return errors.New("this command requires Linux")
	}}
}
