package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const topicScrapes = 5

// createTopics creates topics with messages in every queue. Each reader group pulls one of them.
func (s *state) createTopics() error {
	if s.topics == 0 {
		return nil
	}
	before, err := read(s.node.pid)
	if err != nil {
		return err
	}
	began, body := time.Now(), make([]byte, 1024)
	err = s.each(s.topics, func(_ *rpc.Client, i int) error {
		return createTopic(s.node.addr, busyTopic(i), s.queues)
	})
	if err != nil {
		return err
	}
	err = s.each(s.messages*s.topics*s.queues, func(c *rpc.Client, i int) error {
		i %= s.topics * s.queues
		return sendOne(c, busyTopic(i/s.queues), i%s.queues, body)
	})
	if err != nil {
		return err
	}
	err = s.each(s.readers, func(c *rpc.Client, i int) error {
		f, err := c.Do(wire.PullMessage, []rpc.Field{{Name: "consumerGroup", Value: "reader-" + strconv.Itoa(i)},
			{Name: "topic", Value: busyTopic(i)}, {Name: "queueId", Value: "0"}, {Name: "queueOffset", Value: "0"},
			{Name: "maxMsgNums", Value: "32"}, {Name: "sysFlag", Value: "5"}, {Name: "commitOffset", Value: "1"},
			{Name: "suspendTimeoutMillis", Value: "0"}, {Name: "subscription", Value: "*"},
			{Name: "subVersion", Value: "0"}, {Name: "expressionType", Value: "TAG"}}, nil)
		if err == nil && f.Code != 0 {
			err = fmt.Errorf("pull of %s: code %d %s", busyTopic(i), f.Code, f.Remark)
		}
		return err
	})
	if err != nil {
		return err
	}
	err = s.scrape()
	if err != nil {
		return err
	}
	return s.report(fmt.Sprintf("topics of %d queues", s.queues), s.topics, before, time.Since(began))
}

func busyTopic(i int) string { return fmt.Sprintf("a-topic-of-a-service-%06d", i) }

// scrape prints the size and duration of a scrape of /metrics.
func (s *state) scrape() error {
	console, err := consoleOf(s.conf)
	if err != nil {
		return err
	}
	var took []time.Duration
	size := int64(0)
	for range topicScrapes {
		began := time.Now()
		answer, err := http.Get("http://" + console + "/metrics")
		if err != nil {
			return err
		}
		size, err = io.Copy(io.Discard, answer.Body)
		answer.Body.Close()
		if err == nil && answer.StatusCode != http.StatusOK {
			err = fmt.Errorf("/metrics returned %s", answer.Status)
		}
		if err != nil {
			return err
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	fmt.Fprintf(s.out, "  a scrape of /metrics: %.1f MB in %s (median of %d, at most %s)\n", float64(size)/1e6,
		took[topicScrapes/2].Round(time.Millisecond), topicScrapes, took[topicScrapes-1].Round(time.Millisecond))
	return nil
}

// withConsole adds the console role, so that a node without a trail serves metrics.
func withConsole(conf string) error {
	b, err := os.ReadFile(conf)
	if err != nil {
		return err
	}
	return os.WriteFile(conf, bytes.Replace(b, []byte("broker]"), []byte("broker, console]"), 1), 0o644)
}
