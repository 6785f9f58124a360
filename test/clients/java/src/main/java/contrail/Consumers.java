package contrail;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.MessageSelector;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.exception.RequestTimeoutException;
import org.apache.rocketmq.client.impl.factory.MQClientInstance;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** Tests SQL92 filters, request-reply messaging and offset resets with the unmodified client. */
final class Consumers extends Scenario {

    private Consumers(String address, String prefix) {
        super(address, prefix);
    }

    static void run(String address, String prefix) throws Exception {
        try (Consumers c = new Consumers(address, prefix)) {
            c.sql();
            c.invalidSql();
            c.requests();
            c.reset();
        }
    }

    private DefaultMQPushConsumer consumer(String group, String instance, String topic, MessageSelector selector, Map<String, Integer> seen)
        throws Exception {
        DefaultMQPushConsumer c = consumer(group, instance);
        c.subscribe(topic, selector);
        c.registerMessageListener((MessageListenerConcurrently) (msgs, ctx) -> {
            for (MessageExt m : msgs) {
                seen.merge(new String(m.getBody()), 1, Integer::sum);
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        return c;
    }

    private static Message numbered(String topic, int n) {
        Message m = new Message(topic, n % 2 == 0 ? "even" : "odd", ("m" + n).getBytes());
        m.putUserProperty("n", String.valueOf(n));
        return m;
    }

    private static Set<String> bodies(IntStream numbers) {
        return numbers.mapToObj(n -> "m" + n).collect(Collectors.toSet());
    }

    /** A consumer receives exactly the messages that match its filter, both existing and new ones. */
    private void sql() throws Exception {
        String topic = prefix + "sql";
        DefaultMQProducer p = producer("p-sql");
        for (int i = 0; i < 100; i++) {
            p.send(numbered(topic, i));
        }
        MessageSelector selector = MessageSelector.bySql("n BETWEEN 10 AND 29 AND TAGS = 'even' OR n > 1000");
        Map<String, Integer> seen = new ConcurrentHashMap<>();
        consumer("g-sql", "c-sql", topic, selector, seen).start();
        Set<String> expected = bodies(IntStream.rangeClosed(10, 29).filter(n -> n % 2 == 0));
        await("matching messages: " + seen, () -> seen.keySet().containsAll(expected));
        for (int i = 100; i < 120; i++) {
            p.send(numbered(topic, i));
        }
        p.send(numbered(topic, 1001));
        expected.add("m1001");
        await("a new matching message", () -> seen.containsKey("m1001"));
        check(seen.keySet().equals(expected) && seen.values().stream().allMatch(n -> n == 1), "the filter let through " + seen);

        DefaultLitePullConsumer lite = new DefaultLitePullConsumer(prefix + "g-sql-lite", hook());
        client(lite, "c-sql-lite");
        lite.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        lite.subscribe(topic, selector);
        lite.start();
        closers.add(lite::shutdown);
        Set<String> pulled = ConcurrentHashMap.newKeySet();
        await("matching messages by lite pull", () -> {
            lite.poll(100).forEach(m -> pulled.add(new String(m.getBody())));
            return pulled.containsAll(expected);
        });
        check(pulled.equals(expected), "the filter let through " + pulled);
    }

    /** A consumer with an invalid expression fails to start, and the error has the position of the mistake. */
    private void invalidSql() throws Exception {
        DefaultMQPushConsumer c = consumer("g-wrong", "c-wrong", prefix + "sql", MessageSelector.bySql("n > 5 AND\nn LIKE 3"), new ConcurrentHashMap<>());
        try {
            c.start();
        } catch (MQClientException e) {
            check(e.getResponseCode() == 23 && e.getMessage().contains("line 2, column 3"), "unexpected error: " + e.getMessage());
            return;
        }
        check(false, "an invalid expression was accepted");
    }

    /**
     * Each request gets a reply from the consumer. The timeout is long because a reply once took more than 30 s on a
     * busy machine. The likely cause is that the client skips a heartbeat that overlaps with another, which leaves its
     * consumer without queues until the next one. A failure lists the consumed requests.
     */
    private void requests() throws Exception {
        String topic = prefix + "requests";
        DefaultMQProducer requester = producer("p-asks");
        DefaultMQProducer responder = producer("p-answers");
        requester.send(numbered(topic, 0));
        DefaultMQPushConsumer c = new DefaultMQPushConsumer(prefix + "g-answers", hook(), new AllocateMessageQueueAveragely());
        client(c, "c-answers");
        c.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        c.subscribe(topic, "question");
        Set<String> consumed = ConcurrentHashMap.newKeySet();
        c.registerMessageListener((MessageListenerConcurrently) (msgs, ctx) -> {
            for (MessageExt m : msgs) {
                consumed.add(new String(m.getBody()));
                try {
                    responder.send(MessageUtil.createReplyMessage(m, ("answer to " + new String(m.getBody())).getBytes()), 3000);
                } catch (Exception e) {
                    e.printStackTrace();
                }
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        c.start();
        closers.add(c::shutdown);
        for (int i = 0; i < 20; i++) {
            Message reply;
            try {
                reply = requester.request(new Message(topic, "question", ("q" + i).getBytes()), 70_000);
            } catch (RequestTimeoutException e) {
                throw new IllegalStateException("no reply to q" + i + "; consumed: " + consumed, e);
            }
            check(new String(reply.getBody()).equals("answer to q" + i), "reply " + new String(reply.getBody()));
        }
    }

    private void resetTo(MQClientInstance client, String topic, String group, long millis) throws Exception {
        client.updateTopicRouteInfoFromNameServer(topic);
        String broker = client.findBrokerAddressInPublish("broker-a");
        client.getMQClientAPIImpl().invokeBrokerToResetOffset(broker, topic, group, millis, true, 5000);
    }

    /** A group whose offsets are reset receives the messages again, whether it is online or offline at the time. */
    private void reset() throws Exception {
        String topic = prefix + "reset";
        String group = prefix + "g-reset";
        DefaultMQProducer p = producer("p-reset");
        for (int i = 0; i < 40; i++) {
            p.send(numbered(topic, i));
        }
        Map<String, Integer> seen = new ConcurrentHashMap<>();
        DefaultMQPushConsumer c = consumer("g-reset", "c-reset", topic, MessageSelector.byTag("*"), seen);
        c.start();
        await("all messages are consumed", () -> seen.size() == 40);
        resetTo(p.getDefaultMQProducerImpl().getMqClientFactory(), topic, group, 0);
        await("all messages are consumed again: " + seen, () -> seen.values().stream().allMatch(n -> n >= 2));
        c.shutdown();
        Thread.sleep(5);
        long middle = System.currentTimeMillis();
        Thread.sleep(5);
        for (int i = 40; i < 60; i++) {
            p.send(numbered(topic, i));
        }
        resetTo(p.getDefaultMQProducerImpl().getMqClientFactory(), topic, group, -1);
        resetTo(p.getDefaultMQProducerImpl().getMqClientFactory(), topic, group, middle);
        Map<String, Integer> later = new ConcurrentHashMap<>();
        consumer("g-reset", "c-reset2", topic, MessageSelector.byTag("*"), later).start();
        await("the messages after the timestamp", () -> later.size() >= 20);
        check(later.keySet().equals(bodies(IntStream.range(40, 60))), "a group that was offline got " + later);
    }
}
