package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// trailReplicas is the number of nodes of a cluster that run the trail's engine by default.
const trailReplicas = 2

// deployContrail starts Contrail in a new directory. Its configuration sets only addresses and the given YAML.
func deployContrail(binary string, nodes int, settings, protocol string, external bool) (_ *deployment, err error) {
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return nil, err
	}
	var t *target
	d := &deployment{close: func() {
		if t != nil {
			t.stop()
		}
		_ = os.RemoveAll(dir)
	}}
	defer func() {
		if err != nil {
			d.close()
		}
	}()
	start := startDefaultNode
	if external {
		start = startExternalCluster
	} else if nodes > 1 {
		start = startDefaultCluster
	}
	if t, err = start(binary, dir, settings); err != nil {
		return nil, err
	}
	for i := range min(nodes, trailReplicas) {
		e, err := engineOf(filepath.Join(dir, fmt.Sprint("node", i+1)))
		if err == nil {
			err = e.awaitTables()
		}
		if err != nil {
			return nil, err
		}
		d.engines = append(d.engines, e)
	}
	if err := waitFor(t.grpc, time.Minute); err != nil {
		return nil, err
	}
	settled(t.pid)
	d.pids, d.driver, d.console = append(t.others, t.pid), remotingDriver{t.addr}, t.console
	if protocol == viaGRPC {
		d.driver = grpcDriver{remotingDriver{t.addr}, t.grpc}
	}
	return d, nil
}

// settled waits until the engine of a node is idle.
func settled(pid int) {
	for end := time.Now().Add(settledMost); time.Now().Before(end); {
		before := childrenCPU(pid)
		time.Sleep(settledFor)
		if childrenCPU(pid)-before < settledFor/20 {
			return
		}
	}
}

// startDefaultNode starts a single node whose data is in dir/node1. settings is additional YAML.
func startDefaultNode(binary, dir, settings string) (_ *target, err error) {
	var nameServer, broker, grpc, console string
	for _, addr := range []*string{&nameServer, &broker, &grpc, &console} {
		if *addr, err = freeAddr(); err != nil {
			return nil, err
		}
	}
	file := filepath.Join(dir, "node1.yaml")
	text := fmt.Sprintf("dir: %q\nnameServer: {listen: %q}\nremoting: {listen: %[3]q, advertise: %[3]q}\n"+
		"grpc: {listen: %[4]q, advertise: %[4]q}\nconsole: {listen: %q}\n%s%s", filepath.Join(dir, "node1"), nameServer, broker,
		grpc, console, settings, debugSetting(1))
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		return nil, err
	}
	t, err := spawn("node1", dir, broker, binary, "serve", "--config", file)
	if err == nil {
		t.nameServer, t.grpc, t.console = nameServer, grpc, console
	}
	return t, err
}
