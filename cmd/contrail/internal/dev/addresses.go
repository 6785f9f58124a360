package dev

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// addresses holds the host and the port of each of a node's listeners. grpc and otlp are empty if they are off.
type addresses struct{ nameServer, broker, grpc, console, otlp string }

func addressesOf(c *config.Config) addresses {
	return addresses{c.NameServer.Listen, c.Remoting.Listen, c.GRPC.Listen, c.Console.Listen, c.OTLP.Listen}
}

func (a addresses) consoleURL() string { return "http://" + a.console }

// A listenFunc opens a port of loopback, or any free one for 0.
type listenFunc func(port int) (net.Listener, error)

func listenOnLoopback(port int) (net.Listener, error) {
	return net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
}

// freeAddresses returns loopback addresses on which nothing listens at present. With usual, they have the usual ports where possible.
func freeAddresses(listen listenFunc, usual bool) (a addresses, err error) {
	// The broker is first, so that the ports that are handed out next are above its VIP port.
	// The console avoids its usual port, 8080, which the developer's own application most likely needs.
	for _, want := range []struct {
		addr *string
		port int
	}{{&a.broker, 10911}, {&a.nameServer, 9876}, {&a.grpc, 8081}, {&a.console, 18080}, {&a.otlp, 4318}} {
		var l net.Listener
		if usual && !wouldShadow(want.port) {
			l, _ = listen(want.port) // any other port will do
		}
		switch {
		case l != nil:
		case want.addr == &a.broker:
			l, err = listenAboveFreePort(listen)
		default:
			l, err = listen(0)
		}
		if err != nil {
			return a, fmt.Errorf("cannot find a free port: %w", err)
		}
		defer l.Close() // only at the end, so that the ports differ
		*want.addr = l.Addr().String()
	}
	return a, nil
}

const (
	vipOffset      = 2 // clients up to 4.5 connect this far below the broker's port
	maxVIPAttempts = 10
)

// listenAboveFreePort opens a port for a broker, if possible one whose VIP port is free. Windows and macOS hand out ports in
// sequence, so the VIP port of the next one often belongs to a listener that has just been opened, such as another node's.
func listenAboveFreePort(listen listenFunc) (net.Listener, error) {
	for range maxVIPAttempts {
		l, err := listen(0)
		if err != nil {
			return nil, err
		}
		if vip, err := listen(l.Addr().(*net.TCPAddr).Port - vipOffset); err == nil {
			vip.Close()
			return l, nil
		}
		l.Close()
	}
	return listen(0)
}

// wouldShadow reports whether another program accepts connections on a port of loopback. Unlike Linux, macOS and Windows let a
// node listen there if that program listens on all addresses, as Docker does, and the node would take over its local clients.
func wouldShadow(port int) bool {
	if runtime.GOOS == "linux" {
		return false
	}
	c, err := net.DialTimeout("tcp", "127.0.0.1:"+strconv.Itoa(port), 100*time.Millisecond)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// A variable is one entry of a command's environment. An empty value removes it.
type variable struct {
	name, value string
	optional    bool // a value that the user has set wins
}

// environment returns the variables through which clients, Spring, OpenTelemetry and contrail's own commands find the node.
func (a addresses) environment() []variable {
	all := []variable{
		{name: "NAMESRV_ADDR", value: a.nameServer},
		{name: "ROCKETMQ_NAME_SERVER", value: a.nameServer},
		{name: "ROCKETMQ_NAMESERVER", value: a.nameServer}, // Spring prefers this spelling, so an inherited value would win
		{name: "SPRING_CLOUD_STREAM_ROCKETMQ_BINDER_NAMESERVER", value: a.nameServer},
		{name: "ROCKETMQ_ENDPOINTS", value: a.grpc},
		{name: "ROCKETMQ_PRODUCER_ENDPOINTS", value: a.grpc},
		{name: "ROCKETMQ_PUSHCONSUMER_ENDPOINTS", value: a.grpc},
		// The starter's variable for a simple consumer would create one, which fails in an application that has not configured it.
		{name: "CONTRAIL_SERVER", value: a.consoleURL()},
		{name: "CONTRAIL_BROKER", value: a.broker},
		// These belong to another cluster.
		{name: "CONTRAIL_CONTEXT"}, {name: "CONTRAIL_API_TOKEN"}, {name: "CONTRAIL_ACCESS_KEY"}, {name: "CONTRAIL_SECRET_KEY"},
		{name: "CONTRAIL_CA_FILE"}, {name: "CONTRAIL_TLS_SERVER_NAME"},
	}
	if a.otlp == "" {
		return all
	}
	const exporter = "OTEL_EXPORTER_OTLP_"
	for _, signal := range []string{"", "TRACES_", "LOGS_"} {
		all = append(all, variable{name: exporter + signal + "PROTOCOL", value: "http/protobuf"}) // the node accepts no gRPC
		// These belong to another collector, and may hold its credentials.
		for _, name := range []string{"HEADERS", "INSECURE", "CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"} {
			all = append(all, variable{name: exporter + signal + name})
		}
	}
	return append(all,
		variable{name: exporter + "ENDPOINT", value: "http://" + a.otlp},
		// An inherited endpoint for one signal would win over the common one.
		variable{name: exporter + "TRACES_ENDPOINT", value: "http://" + a.otlp + "/v1/traces"},
		variable{name: exporter + "LOGS_ENDPOINT", value: "http://" + a.otlp + "/v1/logs"},
		// By default, an error would arrive up to five seconds after the test that waits for it.
		variable{name: "OTEL_BSP_SCHEDULE_DELAY", value: "100", optional: true},
		variable{name: "OTEL_BLRP_SCHEDULE_DELAY", value: "100", optional: true},
		variable{name: "OTEL_METRICS_EXPORTER", value: "none", optional: true},
	)
}

// printAddresses prints the lines that a developer pastes into an application. keptIn is as in running.
func printAddresses(w io.Writer, a addresses, keptIn string) {
	line := func(needs, label, format string) {
		if needs != "" {
			fmt.Fprintf(w, "  %-14s %s\n", label, fmt.Sprintf(format, needs))
		}
	}
	fmt.Fprintf(w, "Contrail is running, and its console is at %s\n\n", a.consoleURL())
	line(a.nameServer, "Spring", "rocketmq.name-server=%s")
	line(a.grpc, "Spring, gRPC", "rocketmq.producer.endpoints=%s")
	line(a.grpc, "", "rocketmq.push-consumer.endpoints=%s")
	line(a.nameServer, "Java", `producer.setNamesrvAddr("%s");`)
	line(a.grpc, "Java, gRPC", `ClientConfiguration.newBuilder().setEndpoints("%s").build()`)
	line(a.nameServer, "Go", `producer.WithNameServer([]string{"%s"})`)
	line(a.grpc, "Go, gRPC", `&golang.Config{Endpoint: "%s", Credentials: &credentials.SessionCredentials{}}`)
	line(a.otlp, "OpenTelemetry", fmt.Sprintf(setVariable, "OTEL_EXPORTER_OTLP_ENDPOINT", "http://%s"))
	line(a.console, "Commands", fmt.Sprintf(setVariable, "CONTRAIL_SERVER", "http://%s"))
	end := "Ctrl-C stops the node and deletes its messages."
	if keptIn != "" {
		end = "Ctrl-C stops the node, and its messages stay in " + keptIn + "."
	}
	fmt.Fprintln(w, "\nTopics and groups appear on their first use.", end)
}
