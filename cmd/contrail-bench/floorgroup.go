package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
)

// floorGroup is the floor of a replicated log: what is appended goes as it is to two followers, and is answered when
// two of the three have it on their disks. No terms, no elections, nobody catches up.
type floorGroup struct {
	members  []chan []byte // the own log first
	appended chan int      // member that appended one more
	have     []uint64      // appended by each
	count    uint64
}

const floorFlying = 256 // appends that a member may lag behind

func newFloorGroup(log *floorLog, sync bool, followers []string) (*floorGroup, error) {
	n := 1 + len(followers)
	g := &floorGroup{appended: make(chan int, n*floorFlying), have: make([]uint64, n)}
	for range n {
		g.members = append(g.members, make(chan []byte, floorFlying))
	}
	go func() {
		for b := range g.members[0] {
			floorEnds(log.append(b, sync))
			g.appended <- 0
		}
	}()
	for i, addr := range followers {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return nil, err
		}
		go g.send(conn, i+1)
		go g.hear(conn, i+1)
	}
	return g, nil
}

// send frames each append with its length.
func (g *floorGroup) send(conn net.Conn, member int) {
	for b := range g.members[member] {
		frame := net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(b))), b}
		_, err := frame.WriteTo(conn)
		floorEnds(err)
	}
}

// hear takes one byte for each append.
func (g *floorGroup) hear(conn net.Conn, member int) {
	buf := make([]byte, floorFlying)
	for {
		n, err := conn.Read(buf)
		floorEnds(err)
		for range n {
			g.appended <- member
		}
	}
}

// append returns when a majority has it.
func (g *floorGroup) append(b []byte, _ bool) error {
	b = bytes.Clone(b) // the slowest member may still need it when the next one comes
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
	log.ahead = false // as a broker's followers
	return acceptFloor(listen, func(conn net.Conn) {
		defer conn.Close()
		if err := followFloorConn(conn, log, sync); err != io.EOF { //nolint:errorlint // the reader's own
			floorEnds(err)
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

// floorEnds ends the process: a floor that lost something measures nothing.
func floorEnds(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}
