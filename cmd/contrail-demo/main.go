// Command contrail-demo simulates a small shop with the official Go clients, so that the console has something to
// show. It is a separate module, which keeps the clients' dependencies out of the product.
//
// The shop sends messages to topic orders with the tags new, paid and cancelled. Its consumer groups are:
//   - billing reads the paid orders and sends payments.
//   - shipping reads payments and sends shipments, which no group reads. It is too slow for two minutes out of four.
//   - loyalty reads all orders. It is online for 25 s and offline for 20 s.
//   - crm reads scheduled reminders for unpaid orders, some of which are canceled.
//   - invoicing retries some invoices and dead-letters others.
//   - accounting books paid orders, and reporting reads the bookings. A bad release of accounting loses half of them.
//   - points reads transactional messages, some of which are decided only when the broker checks them.
//
// The services in grpc.go use the gRPC client.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/apache/rocketmq-client-go/v2/rlog"
)

// shutdownTimeout limits the wait for the clients to stop. The gRPC clients would wait for their long polls.
const shutdownTimeout = 3 * time.Second

func main() {
	nameServer := flag.String("name-server", "127.0.0.1:9876", "name server addresses, separated by semicolons")
	endpoint := flag.String("grpc", "127.0.0.1:8081",
		"gRPC endpoints, separated by semicolons; empty disables the gRPC services. Their topics must exist (deploy/run.sh creates them)")
	otlp := flag.String("otlp", "", "address of an OTLP receiver, to which invoicing and shipping report; empty for none")
	rate := flag.Float64("rate", 4, "orders per second, at most 1000")
	flag.Parse()
	rlog.SetLogLevel("fatal") // the client logs harmless errors; real failures go through logFailure
	if *rate <= 0 || *rate > 1000 {
		fmt.Fprintf(os.Stderr, "contrail-demo: invalid -rate %g: must be greater than 0 and at most 1000\n", *rate)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, func() {
		stop() // a second Ctrl-C exits immediately
		time.Sleep(shutdownTimeout)
		os.Exit(0)
	})
	if err := run(ctx, &shop{nameServer: *nameServer, otlp: *otlp}, *endpoint, time.Duration(float64(time.Second)/(*rate))); err != nil {
		fmt.Fprintln(os.Stderr, "contrail-demo:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, s *shop, endpoint string, every time.Duration) error {
	if err := s.open(); err != nil {
		return err
	}
	defer s.close()
	for _, open := range []func() error{s.billing, s.shipping, s.crm, s.invoicing,
		func() error { return s.credit(ctx) }, func() error { return s.accounting(ctx) }} {
		if err := open(); err != nil {
			return err
		}
	}
	go s.loyalty(ctx)
	if endpoint != "" {
		go func() {
			if err := (&grpcServices{s, endpoint}).open(ctx); err != nil && ctx.Err() == nil {
				fmt.Fprintln(os.Stderr, "contrail-demo: the gRPC services did not start:", err)
			}
		}()
	}
	fmt.Printf("the shop is open: an order every %s, topics orders, payments, shipments, reminders, points, bookings, groups billing, shipping, loyalty, invoicing, crm, points, accounting, reporting\n",
		every)
	return s.sell(ctx, every)
}
