package main

import "testing"

func TestSeveralGroupsCanBeMarkedAtOnce(t *testing.T) {
	c, args, err := rootCommand().Find([]string{"group", "mark-unused", "mail", "stock"})
	if err == nil {
		err = c.ValidateArgs(args)
	}
	if err != nil {
		t.Error(err)
	}
}
