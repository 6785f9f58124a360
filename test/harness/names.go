package harness

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// Nodes may have names in place of addresses (ClusterOptions.Named), as pods have. Each namespace has a file of hosts
// of its own, which ip netns puts in place of the machine's; Hosts is one for clients.

func (n *Node) name() string { return fmt.Sprintf("node%d.cluster.test", n.ID) }

// named returns addr as it appears in the configuration.
func (c *Cluster) named(n *Node, addr string) string {
	if !c.opts.Named {
		return addr
	}
	_, port, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(n.name(), port)
}

// NamedServers returns the name servers by host name.
func (c *Cluster) NamedServers() (all []string) {
	for _, n := range c.Nodes {
		all = append(all, c.named(n, n.NameServer))
	}
	return all
}

// listen is an address at which a node listens wherever it is.
func (c *Cluster) listen(addr string) string {
	if !c.opts.Named {
		return addr
	}
	_, port, _ := net.SplitHostPort(addr)
	return ":" + port
}

// Hosts is a file that says where the names are.
func (c *Cluster) Hosts() string { return filepath.Join(c.Dir, "hosts") }

// tellNames writes the files of hosts anew. They are written in place: processes have them mounted.
func (c *Cluster) tellNames() {
	if !c.opts.Named {
		return
	}
	var b strings.Builder
	b.WriteString("127.0.0.1 localhost\n")
	for _, n := range c.Nodes {
		fmt.Fprintln(&b, n.host, n.name())
	}
	files := []string{c.Hosts()}
	for _, n := range c.Nodes {
		dir := filepath.Join("/etc/netns", c.Lan.Namespace(n.ID))
		err := os.MkdirAll(dir, 0o755)
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(func() { _ = os.RemoveAll(dir) })
		files = append(files, filepath.Join(dir, "hosts"))
	}
	for _, f := range files {
		err := os.WriteFile(f, []byte(b.String()), 0o644)
		if err != nil {
			c.t.Fatal(err)
		}
	}
}

// Move gives a node that does not run another address, which its name means from now on.
func (n *Node) Move(to int) {
	l := n.c.Lan
	l.In(n.ID, "ip", "addr", "flush", "dev", "eth0")
	l.In(n.ID, "ip", "addr", "add", l.Addr(to)+"/24", "dev", "eth0")
	n.host = l.Addr(to)
	n.address()
	n.c.tellNames()
}
