// Package wine tests the Windows build under Wine, with the Windows builds of the JDK and of Maven. Wine is not Windows: it has
// its own cmd.exe and console, and keeps files and their rights in the file system of Linux.
package wine
