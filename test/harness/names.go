package harness

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// name returns the node's host name, which is used if ClusterOptions.Named is set. Each namespace has its own hosts
// file, which `ip netns` mounts over the machine's.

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

// listen returns a listen address that remains valid if the node moves.
func (c *Cluster) listen(addr string) string {
	if !c.opts.Named {
		return addr
	}
	_, port, _ := net.SplitHostPort(addr)
	return ":" + port
}

// Hosts returns the path of a hosts file for clients.
func (c *Cluster) Hosts() string { return filepath.Join(c.Dir, "hosts") }

// writeHosts rewrites the hosts files. It writes them in place, because running processes have them mounted.
func (c *Cluster) writeHosts() {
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

// Move gives a stopped node a new IP address and points its host name at it.
func (n *Node) Move(to int) {
	l := n.c.Lan
	l.In(n.ID, "ip", "addr", "flush", "dev", "eth0")
	l.In(n.ID, "ip", "addr", "add", l.Addr(to)+"/24", "dev", "eth0")
	n.host = l.Addr(to)
	n.address()
	n.c.writeHosts()
}
