package dev

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
)

// sequentialPorts hands out ports as Windows and macOS do.
type sequentialPorts struct {
	last  int
	taken map[int]bool
}

func (s *sequentialPorts) listen(port int) (net.Listener, error) {
	if port == 0 {
		s.last++
		port = s.last
	}
	if s.taken[port] {
		return nil, errors.New("in use")
	}
	s.taken[port] = true
	return &heldPort{of: s, port: port}, nil
}

type heldPort struct {
	net.Listener
	of   *sequentialPorts
	port int
}

func (p *heldPort) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: p.port} }

func (p *heldPort) Close() error {
	delete(p.of.taken, p.port)
	return nil
}

func TestEachNodeHasItsOwnVIPPort(t *testing.T) {
	system := &sequentialPorts{last: 50000, taken: map[int]bool{}}
	for node := range 3 {
		a, err := freeAddresses(system.listen, false)
		if err != nil {
			t.Fatal(err)
		}
		var ports []int
		for _, addr := range []string{a.broker, a.nameServer, a.grpc, a.console, a.otlp} {
			ports = append(ports, int(netip.MustParseAddrPort(addr).Port()))
		}
		for _, port := range slices.Concat(ports, []int{ports[0] - vipOffset}) {
			if _, err := system.listen(port); err != nil {
				t.Errorf("node %d with the ports %v cannot open %d", node, ports, port)
			}
		}
	}
}
