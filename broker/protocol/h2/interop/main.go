// Command interop runs gRPC's interoperability tests against the server given by -address. It is a
// separate module, because the tests have many dependencies that Contrail does not need.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/interop"
	testgrpc "google.golang.org/grpc/interop/grpc_testing"
)

func main() {
	address := flag.String("address", "", "host:port of the server")
	flag.Parse()
	conn, err := grpc.NewClient(*address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := testgrpc.NewTestServiceClient(conn)
	packed := grpc.UseCompressor(gzip.Name)
	for _, t := range []struct {
		name string
		run  func()
	}{
		{"empty unary", func() { interop.DoEmptyUnaryCall(ctx, c) }},
		{"large unary", func() { interop.DoLargeUnaryCall(ctx, c) }},
		{"large unary, gzip", func() { interop.DoLargeUnaryCall(ctx, c, packed) }},
		{"client streaming", func() { interop.DoClientStreaming(ctx, c) }},
		{"client streaming, gzip", func() { interop.DoClientStreaming(ctx, c, packed) }},
		{"server streaming", func() { interop.DoServerStreaming(ctx, c) }},
		{"ping pong", func() { interop.DoPingPong(ctx, c) }},
		{"empty stream", func() { interop.DoEmptyStream(ctx, c) }},
		{"timeout on sleeping server", func() { interop.DoTimeoutOnSleepingServer(ctx, c) }},
		{"cancel after begin", func() { interop.DoCancelAfterBegin(ctx, c) }},
		{"cancel after first response", func() { interop.DoCancelAfterFirstResponse(ctx, c) }},
		{"custom metadata", func() { interop.DoCustomMetadata(ctx, c) }},
		{"status code and message", func() { interop.DoStatusCodeAndMessage(ctx, c) }},
		{"special status message", func() { interop.DoSpecialStatusMessage(ctx, c) }},
		{"unimplemented service", func() {
			interop.DoUnimplementedService(ctx, testgrpc.NewUnimplementedServiceClient(conn))
		}},
		{"unimplemented method", func() { interop.DoUnimplementedMethod(ctx, conn) }},
	} {
		t.run() // exits the program on failure
		fmt.Println("ok", t.name)
	}
}
