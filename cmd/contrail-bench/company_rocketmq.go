package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A rocketmqCompany runs the company on Apache RocketMQ, as it is usually deployed: three name servers, and three
// masters that each wait for one slave but not for the disk. That is less than Contrail does, so it favors RocketMQ.
type rocketmqCompany struct {
	jars string // the directory of its class path

	dir     string
	servers []*target
}

const rocketmqReplicas = 2

func (r rocketmqCompany) start(ctx context.Context, dir string, plan *companyPlan) (*companySystem, error) {
	var err error
	if r.dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	system := &companySystem{jvm: true}
	system.stop = func() {
		for _, server := range r.servers {
			server.stop()
		}
	}
	if err = r.startServers(system); err == nil {
		err = defineOnMasters(ctx, system.brokers, plan)
	}
	if err != nil {
		system.stop()
		return nil, err
	}
	for _, server := range r.servers {
		system.pids = append(system.pids, server.pid)
	}
	return system, nil
}

func (r *rocketmqCompany) startServers(system *companySystem) error {
	for i := range initialNodes {
		addr, err := r.startServer(fmt.Sprint("namesrv", i), "namesrv.NamesrvStartup", "-Xmx256m")
		if err != nil {
			return err
		}
		system.nameServers = append(system.nameServers, addr)
	}
	for _, group := range companyBrokers {
		var addrs []string
		for id := range rocketmqReplicas {
			addr, err := r.startBroker(group, id, system.nameServers)
			if err != nil {
				return err
			}
			addrs = append(addrs, addr)
		}
		system.brokers = append(system.brokers, addrs)
	}
	return nil
}

func (r *rocketmqCompany) startBroker(group string, id int, nameServers []string) (string, error) {
	name, role := fmt.Sprint(group, id), "SYNC_MASTER"
	if id > 0 {
		role = "SLAVE"
	}
	replication, err := freeAddr()
	if err != nil {
		return "", err
	}
	// A SYNC_MASTER waits for its slave only if inSyncReplicas counts that slave.
	replicas := strconv.Itoa(rocketmqReplicas)
	// The heap starts small, so that the memory figure reflects the broker's needs instead of the heap's limit.
	return r.startServer(name, "broker.BrokerStartup", "-Xmx2g", "brokerName="+group, "brokerId="+strconv.Itoa(id),
		"brokerRole="+role, "totalReplicas="+replicas, "inSyncReplicas="+replicas,
		"brokerIP1=127.0.0.1", "brokerIP2=127.0.0.1", "haListenPort="+portOf(replication),
		"namesrvAddr="+strings.Join(nameServers, ";"), "storePathRootDir="+filepath.Join(r.dir, name), "diskMaxUsedSpaceRatio=95")
}

// startServer starts a JVM with the given settings, and returns the address on which it listens.
func (r *rocketmqCompany) startServer(name, class, heap string, settings ...string) (string, error) {
	addr, err := freeAddr()
	if err != nil {
		return "", err
	}
	file := filepath.Join(r.dir, name+".conf")
	settings = append(settings, "bindAddress=127.0.0.1", "listenPort="+portOf(addr))
	if err := os.WriteFile(file, []byte(strings.Join(settings, "\n")), 0o644); err != nil {
		return "", err
	}
	home := filepath.Join(r.dir, name)
	argv := []string{"java", "-cp", filepath.Join(r.jars, "*"), "-Duser.home=" + home, "-Drocketmq.home.dir=" + home,
		"-XX:MaxDirectMemorySize=2g", "-Xms64m", heap}
	for _, opened := range []string{"java.lang", "java.nio", "sun.nio.ch", "jdk.internal.misc", "jdk.internal.ref"} {
		argv = append(argv, "--add-opens=java.base/"+opened+"=ALL-UNNAMED")
	}
	server, err := spawn(name, r.dir, addr, append(argv, "org.apache.rocketmq."+class, "-c", file)...)
	if err != nil {
		return "", err
	}
	r.servers = append(r.servers, server)
	return addr, nil
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

// defineOnMasters creates the plan's topics and groups, which the slaves copy, and waits until the masters accept sends.
func defineOnMasters(ctx context.Context, brokers [][]string, plan *companyPlan) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, addrs := range brokers {
		g.Go(func() error {
			if err := define(ctx, addrs[0], plan); err != nil {
				return err
			}
			return awaitSlave(ctx, addrs[0], plan.topics[0].name)
		})
	}
	return g.Wait()
}

func define(ctx context.Context, master string, plan *companyPlan) error {
	for _, t := range plan.topics {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := createTopic(master, t.name, companyQueues); err != nil {
			return err
		}
	}
	client := rpc.Client{Addr: master, Timeout: stallTimeout}
	defer client.Close()
	for _, g := range plan.groups {
		f, err := client.Do(wire.UpdateGroup, nil, fmt.Appendf(nil, `{"groupName":%q}`, g.name))
		if err != nil {
			return err
		}
		if f.Code != 0 {
			return fmt.Errorf("create group %s: code %d %s", g.name, f.Code, f.Remark)
		}
	}
	return nil
}

// awaitSlave waits until a master's slave confirms a message. A slave connects up to a minute after its start.
func awaitSlave(ctx context.Context, master, topic string) error {
	client := rpc.Client{Addr: master, Timeout: stallTimeout}
	defer client.Close()
	fields := []rpc.Field{
		{Name: "a", Value: "PID_bench"}, {Name: "b", Value: topic}, {Name: "c", Value: "TBW102"}, {Name: "d", Value: "4"},
		{Name: "e", Value: "0"}, {Name: "f", Value: "0"}, {Name: "g", Value: "0"}, {Name: "h", Value: "0"},
	}
	for deadline := time.Now().Add(2 * time.Minute); ; {
		f, err := client.Do(wire.SendMessageV2, fields, []byte("probe"))
		if err != nil || f.Code == 0 {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the slave of %s confirms no message: code %d %s", master, f.Code, f.Remark)
		}
		if err := sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}
