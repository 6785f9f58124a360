//go:build !linux

package vfs

func (c *MappedWriter) ready(File, int64, int) bool { return false }

func (c *MappedWriter) copy([]byte, int64) error { return nil }

func (c *MappedWriter) unmap() {}
