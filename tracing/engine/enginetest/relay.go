package enginetest

import (
	"io"
	"net"
)

// A relay forwards connections to a server's native port, and never resets them.
//
// chDB's listener aborts its process if an idle connection is reset. The other server occasionally resets one, probably when it cancels
// a distributed query.
type relay struct{ listener net.Listener }

// newRelay listens on a free port of the loopback interface.
func newRelay() (relay, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	return relay{listener}, err
}

// serve returns when the relay is stopped.
func (r relay) serve(server string) {
	for {
		client, err := r.listener.Accept()
		if err != nil {
			return
		}
		go forward(client, server)
	}
}

func (r relay) port() int { return r.listener.Addr().(*net.TCPAddr).Port }

// stop makes new connections fail. The open ones end with the server.
func (r relay) stop() { _ = r.listener.Close() }

func forward(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(client, server)
	// The client may be gone, and closing a socket that has unread data would reset it.
	_, _ = io.Copy(io.Discard, server)
}
