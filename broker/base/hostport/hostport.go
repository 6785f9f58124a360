// Package hostport handles the addresses advertised to clients and other nodes. An address is
// ip:port, or name:port if the IP address may change. Names are resolved on every dial.
package hostport

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// Check returns an error unless addr is a valid ip:port or name:port.
func Check(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	n, bad := strconv.ParseUint(port, 10, 16)
	if err != nil || bad != nil || n == 0 || !isIP(host) && !isName(host) {
		return fmt.Errorf("%q is not ip:port or name:port", addr)
	}
	return nil
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

const maxNameLen = 253

// isName reports whether host is a valid host name. It requires at least one letter, so that a
// mistyped IP address is rejected.
func isName(host string) bool {
	letters := false
	for label := range strings.SplitSeq(strings.TrimSuffix(host, "."), ".") {
		if label == "" || len(label) > 63 || label[0] == '-' || label[len(label)-1] == '-' {
			return false
		}
		for _, r := range label {
			letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
			letters = letters || letter
			if !letter && !(r >= '0' && r <= '9' || r == '-' || r == '_') {
				return false
			}
		}
	}
	return letters && len(host) <= maxNameLen
}

// HasName reports whether addr has a host name instead of an IP address.
func HasName(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && !isIP(host)
}

// IsLoopback reports whether the host of addr is a loopback address or localhost.
func IsLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	ip, _ := netip.ParseAddr(host)
	return ip.IsLoopback() || strings.EqualFold(host, "localhost")
}

// Listen returns the listen address for the advertised address addr. For a host name it uses all
// interfaces, because the name may not resolve yet or may still resolve to an old address.
func Listen(addr string) string {
	if !HasName(addr) {
		return addr
	}
	_, port, _ := net.SplitHostPort(addr)
	return ":" + port
}

// Overlap reports whether two listen addresses conflict: they have the same port, and the same host or a wildcard
// host. Invalid addresses and port 0 never conflict.
func Overlap(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil || portA != portB || portA == "" || portA == "0" {
		return false
	}
	all := func(host string) bool { return host == "" || host == "0.0.0.0" || host == "::" }
	return hostA == hostB || all(hostA) || all(hostB)
}

// AddrPort parses addr as an IP address and port. If addr has a host name, own is used as the IP address.
func AddrPort(addr string, own netip.Addr) (netip.AddrPort, error) {
	if !HasName(addr) {
		return netip.ParseAddrPort(addr)
	}
	_, port, _ := net.SplitHostPort(addr)
	n, err := strconv.ParseUint(port, 10, 16)
	return netip.AddrPortFrom(own, uint16(n)), err
}
