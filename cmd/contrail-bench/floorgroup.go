package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
)

// A floorGroup is the floor of a replicated log. It copies each append to two followers, and returns when two of the
// three replicas have it. It has no terms, elections or catch-up.
type floorGroup struct {
	members  []chan []byte // the local log is first
	appended chan int      // index of a replica that completed an append
	have     []uint64      // completed appends per replica
	count    uint64
}

const floorMaxLag = 256 // appends by which a replica may lag

func newFloorGroup(log *floorLog, sync bool, followers []string) (*floorGroup, error) {
	n := 1 + len(followers)
	g := &floorGroup{appended: make(chan int, n*floorMaxLag), have: make([]uint64, n)}
	for range n {
		g.members = append(g.members, make(chan []byte, floorMaxLag))
	}
	go func() {
		for b := range g.members[0] {
			exitOnError(log.append(b, sync))
			g.appended <- 0
		}
	}()
	for i, addr := range followers {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return nil, err
		}
		go g.send(conn, i+1)
		go g.readAcks(conn, i+1)
	}
	return g, nil
}

// send frames each append with its length.
func (g *floorGroup) send(conn net.Conn, member int) {
	for b := range g.members[member] {
		frame := net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(b))), b}
		_, err := frame.WriteTo(conn)
		exitOnError(err)
	}
}

// readAcks reads one byte for each completed append.
func (g *floorGroup) readAcks(conn net.Conn, member int) {
	buf := make([]byte, floorMaxLag)
	for {
		n, err := conn.Read(buf)
		exitOnError(err)
		for range n {
			g.appended <- member
		}
	}
}

// append returns when a majority has the data.
func (g *floorGroup) append(b []byte, _ bool) error {
	b = bytes.Clone(b) // the slowest replica may still need it after this call
	g.count++
	for _, m := range g.members {
		m <- b[:len(b):len(b)]
	}
	for !g.majority() {
		g.have[<-g.appended]++
	}
	return nil
}

func (g *floorGroup) majority() bool {
	n := 0
	for _, have := range g.have {
		if have >= g.count {
			n++
		}
	}
	return 2*n > len(g.have)
}

// followFloor appends what a leader sends.
func followFloor(listen, dir string, sync bool) error {
	log, err := newFloorLog(dir)
	if err != nil {
		return err
	}
	log.ahead = false // like a broker's followers
	return acceptFloor(listen, func(conn net.Conn) {
		defer conn.Close()
		if err := followFloorConn(conn, log, sync); err != io.EOF { //nolint:errorlint // the reader's own
			exitOnError(err)
		}
	})
}

func followFloorConn(conn net.Conn, log *floorLog, sync bool) error {
	var length [4]byte
	var b []byte
	for {
		if _, err := io.ReadFull(conn, length[:]); err != nil {
			return err
		}
		n := int(binary.BigEndian.Uint32(length[:]))
		if cap(b) < n {
			b = make([]byte, n, 2*n)
		}
		b = b[:n]
		if _, err := io.ReadFull(conn, b); err != nil {
			return err
		}
		if err := log.append(b, sync); err != nil {
			return err
		}
		if _, err := conn.Write([]byte{1}); err != nil {
			return err
		}
	}
}

// exitOnError exits if err is not nil. A floor that lost data would give a meaningless result.
func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}
