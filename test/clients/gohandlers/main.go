// Command gohandlers is the Go counterpart of the Java project in ../handlers. It consumes with the official remoting client, handles
// each message in the way that its body names, and exports spans over gRPC to OTEL_EXPORTER_OTLP_ENDPOINT. The spans name no group.
//
// Usage: gohandlers NAME_SERVERS TOPIC GROUP[,GROUP]. It prints "ready", and runs until its input ends. Each call of the handler
// prints "H GROUP ID ATTEMPT WAY", and each error contains "at_GROUP_ATTEMPT".
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/rlog"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

const retries = 2

var tracer = otel.Tracer("billing")

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: gohandlers NAME_SERVERS TOPIC GROUP[,GROUP]")
	}
	ctx := context.Background()
	exporter, err := otlptracegrpc.New(ctx)
	must(err)
	process, err := resource.New(ctx, resource.WithFromEnv(), resource.WithProcess(), resource.WithHost())
	must(err)
	provider := sdk.NewTracerProvider(sdk.WithBatcher(exporter), sdk.WithResource(process))
	otel.SetTracerProvider(provider)

	rlog.SetLogLevel("error")
	for group := range strings.SplitSeq(os.Args[3], ",") {
		subscribe(strings.Split(os.Args[1], ";"), os.Args[2], group)
	}
	fmt.Println("ready")
	_, _ = io.Copy(io.Discard, os.Stdin)
	must(provider.Shutdown(ctx))
}

func subscribe(nameServers []string, topic, group string) {
	c, err := consumer.NewPushConsumer(consumer.WithGroupName(group), consumer.WithNameServer(nameServers),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset), consumer.WithMaxReconsumeTimes(retries))
	must(err)
	must(c.Subscribe(topic, consumer.MessageSelector{}, func(ctx context.Context, all ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		if concurrent, ok := primitive.GetConcurrentlyCtx(ctx); ok {
			concurrent.DelayLevelWhenNextConsume = 1
		}
		return consume(ctx, topic, group, all[0]), nil
	}))
	must(c.Start())
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func consume(ctx context.Context, topic, group string, m *primitive.MessageExt) (result consumer.ConsumeResult) {
	ctx, span := tracer.Start(ctx, "process "+topic, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(
		attribute.String("messaging.operation.type", "process"),
		attribute.String("messaging.destination.name", topic),
		attribute.String("messaging.message.id", m.MsgId)))
	defer func() {
		if recover() != nil {
			result = consumer.ConsumeRetryLater
		}
	}()
	defer span.End() // also records a panic

	attempt, way := m.ReconsumeTimes+1, string(m.Body)
	if way == "flaky" && attempt > 1 {
		way = "fine"
	}
	fmt.Println("H", group, m.MsgId, attempt, way)
	if !handle(ctx, way, fmt.Sprintf("at_%s_%d", group, attempt)) {
		return consumer.ConsumeRetryLater
	}
	return consumer.ConsumeSuccess
}

// handle reports whether the message is to be acknowledged.
func handle(ctx context.Context, way, mark string) bool {
	span := trace.SpanFromContext(ctx)
	switch way {
	case "logs":
		span.RecordError(errors.New("no rate for CHF "+mark), trace.WithStackTrace(true))
		return false
	case "wraps":
		_, err := strconv.Atoi(mark)
		span.RecordError(fmt.Errorf("not an amount: %w", err))
		span.SetStatus(codes.Error, "bad amount")
		return false
	case "swallows":
		execute(ctx, "INSERT INTO invoices VALUES (1)", 0, errors.New("no column "+mark))
	case "throws":
		panic("no refunds " + mark)
	case "flaky":
		span.SetStatus(codes.Error, "the tax service is busy "+mark)
		return false
	case "slow":
		execute(ctx, "CALL pause(300)", 300*time.Millisecond, nil)
	default:
		execute(ctx, "SELECT 1", 0, nil)
	}
	return true
}

// execute imitates an instrumented database driver.
func execute(ctx context.Context, statement string, takes time.Duration, err error) {
	_, span := tracer.Start(ctx, strings.Fields(statement)[0], trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.String("db.query.text", statement)))
	defer span.End()
	time.Sleep(takes)
	if err != nil {
		span.RecordError(err)
		span.SetStatus(codes.Error, err.Error())
	}
}
