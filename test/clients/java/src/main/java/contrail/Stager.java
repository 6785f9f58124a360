package contrail;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Simulates the applications in a staged incident, like the Go command stager, and takes the same arguments:
 * produce|consume NAME=VALUE... [+ produce|consume NAME=VALUE...].
 */
public final class Stager {

    private final Map<String, String> settings = new HashMap<>();
    private final Random random = new Random(1);
    private final AtomicBoolean blocked = new AtomicBoolean();
    private Consumer<MessageExt> forward;

    private Stager(List<String> args) {
        for (String one : args) {
            String[] a = one.split("=", 2);
            settings.put(a[0], a[1]);
        }
    }

    public static void main(String[] args) throws InterruptedException {
        List<Thread> all = new ArrayList<>();
        for (List<String> left = List.of(args); !left.isEmpty(); ) {
            int end = left.contains("+") ? left.indexOf("+") : left.size();
            List<String> role = left.subList(0, end);
            Thread t = new Thread(() -> runRole(role.get(0), role.subList(1, role.size())));
            t.start();
            all.add(t);
            left = left.subList(Math.min(end + 1, left.size()), left.size());
        }
        for (Thread t : all) {
            t.join();
        }
        System.exit(0); // the client's threads would keep the JVM alive
    }

    private static void runRole(String name, List<String> args) {
        try {
            Stager s = new Stager(args);
            switch (name) {
                case "produce" -> s.produce();
                case "consume" -> s.consume();
                default -> throw new IllegalArgumentException("unknown role " + name);
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    /** Returns a setting. After the time in "then" (Unix milliseconds), then.NAME overrides NAME. */
    private String text(String name, String fallback) {
        if (settings.containsKey("then." + name) && System.currentTimeMillis() >= Long.parseLong(settings.get("then"))) {
            return settings.get("then." + name);
        }
        return settings.getOrDefault(name, fallback);
    }

    private int number(String name, int fallback) {
        return Integer.parseInt(text(name, String.valueOf(fallback)));
    }

    /**
     * Sends "count" messages (0 means no limit), one per "every" milliseconds, and prints their IDs. Keys have the form
     * KEY-N, except that "hot" out of every ten messages have the plain key KEY and all go to one queue.
     */
    private void produce() throws Exception {
        DefaultMQProducer p = new DefaultMQProducer(text("group", "p-staged"));
        p.setNamesrvAddr(settings.get("ns"));
        p.setInstanceName(text("instance", "p"));
        p.setSendMsgTimeout(30_000); // the machine may be busy with other tests
        p.setMqClientApiTimeout(30_000);
        p.start();
        long next = System.nanoTime();
        String key = text("key", "key");
        for (int i = 0; number("count", 1) == 0 || i < number("count", 1); i++) {
            byte[] body = new byte[number("bytes", 10)];
            random.nextBytes(body); // random, so that the client cannot compress it
            boolean hot = i % 10 < number("hot", 0);
            Message m = new Message(settings.get("topic"), text("tag", ""), hot ? key : key + "-" + i, body);
            if (settings.containsKey("property")) {
                String[] property = settings.get("property").split(":", 2);
                m.putUserProperty(property[0], property[1]);
            }
            try {
                System.out.println((hot ? p.send(m, new SelectMessageQueueByHash(), key) : p.send(m)).getMsgId());
            } catch (Exception e) {
                if (number("count", 1) > 0) {
                    throw e;
                }
                e.printStackTrace(); // an endless producer continues, because a busy broker may reject a send
            }
            next += 1_000_000L * number("every", 0);
            long wait = next - System.nanoTime();
            Thread.sleep(Math.max(0, wait / 1_000_000));
        }
        p.shutdown();
    }

    /** Returns a function that forwards a consumed message to the topic in the "to" setting, if there is one. */
    private Consumer<MessageExt> forwarder() throws Exception {
        if (!settings.containsKey("to")) {
            return m -> { };
        }
        DefaultMQProducer p = new DefaultMQProducer(settings.get("group") + "-sends");
        p.setNamesrvAddr(settings.get("ns"));
        p.setInstanceName(text("instance", "c"));
        p.setSendMsgTimeout(30_000);
        p.setMqClientApiTimeout(30_000);
        p.start();
        return m -> {
            try {
                p.send(new Message(settings.get("to"), m.getBody()));
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        };
    }

    /**
     * Processes messages on "threads" threads, spending "takes" milliseconds on each, and prints their IDs. Returns
     * after "count" messages (0 means never).
     */
    private void consume() throws Exception {
        forward = forwarder();
        DefaultMQPushConsumer c = new DefaultMQPushConsumer(settings.get("group"));
        c.setNamesrvAddr(settings.get("ns"));
        c.setInstanceName(text("instance", "c"));
        c.setMqClientApiTimeout(30_000);
        c.setConsumeThreadMin(number("threads", 20));
        c.setConsumeThreadMax(number("threads", 20));
        c.setMaxReconsumeTimes(number("retries", 16));
        c.setConsumeFromWhere("last".equals(settings.get("from")) ? ConsumeFromWhere.CONSUME_FROM_LAST_OFFSET : ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        if (settings.containsKey("broadcast")) {
            c.setMessageModel(c.getMessageModel().valueOf("BROADCASTING")); // the enum's package depends on the version
        }
        c.subscribe(settings.get("topic"), text("tags", "*"));
        BlockingQueue<String> got = new LinkedBlockingQueue<>();
        Predicate<List<MessageExt>> process = all -> all.stream().allMatch(m -> process(m, got));
        if (settings.containsKey("orderly")) {
            c.registerMessageListener((MessageListenerOrderly) (all, x) -> process.test(all) ? ConsumeOrderlyStatus.SUCCESS : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
        } else {
            c.registerMessageListener((MessageListenerConcurrently) (all, x) -> process.test(all) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
        }
        c.start();
        for (int i = 0; number("count", 0) == 0 || i < number("count", 0); i++) {
            System.out.println(got.take());
        }
        c.shutdown();
    }

    /**
     * Processes one message and reports success. Messages whose key starts with the "fail" setting fail. If "blocks" is
     * set, the call for one message never returns.
     */
    private boolean process(MessageExt m, BlockingQueue<String> got) {
        try {
            Thread.sleep(number("takes", 0));
            if (text("blocks", null) != null && !blocked.getAndSet(true)) {
                Thread.sleep(Long.MAX_VALUE);
            }
        } catch (InterruptedException e) {
            return false;
        }
        if (text("fail", null) != null && m.getKeys().startsWith(text("fail", null))) {
            return false;
        }
        forward.accept(m);
        return got.add(m.getMsgId());
    }
}
