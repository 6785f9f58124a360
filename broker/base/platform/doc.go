// Package platform hides the differences between Linux, macOS and Windows in error numbers, files and disks.
//
// Its functions give Windows the behavior that the other packages expect from Unix. A file that OpenFile has opened can be
// renamed, replaced and removed, and its name is free at once. A mode that excludes others becomes an access control list.
// One difference remains: Windows cannot rename a directory while a file in it is open.
//
// Calls that only make Linux faster stay beside the code that they speed up. The package has no goroutines.
//
// The other differences are in cmd/contrail/internal/dev, where command_windows.go ends a process tree, and batch.go quotes for cmd.exe.
package platform
