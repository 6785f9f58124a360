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

/** Plays parts of a staged incident, as the stager of the Go client does: produce|consume NAME=VALUE … [+ …]. */
public final class Stager {

    private final Map<String, String> said = new HashMap<>();
    private final Random random = new Random(1);
    private final AtomicBoolean blocked = new AtomicBoolean();
    private Consumer<MessageExt> sends;

    private Stager(List<String> args) {
        for (String one : args) {
            String[] a = one.split("=", 2);
            said.put(a[0], a[1]);
        }
    }

    public static void main(String[] args) throws InterruptedException {
        List<Thread> all = new ArrayList<>();
        for (List<String> left = List.of(args); !left.isEmpty(); ) {
            int end = left.contains("+") ? left.indexOf("+") : left.size();
            List<String> part = left.subList(0, end);
            Thread t = new Thread(() -> play(part.get(0), part.subList(1, part.size())));
            t.start();
            all.add(t);
            left = left.subList(Math.min(end + 1, left.size()), left.size());
        }
        for (Thread t : all) {
            t.join();
        }
        System.exit(0); // the client's threads would go on
    }

    private static void play(String name, List<String> args) {
        try {
            Stager s = new Stager(args);
            switch (name) {
                case "produce" -> s.produce();
                case "consume" -> s.consume();
                default -> throw new IllegalArgumentException("no part " + name);
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    /** Returns a setting. From the time in "then" (Unix milliseconds) on, then.NAME replaces NAME. */
    private String text(String name, String otherwise) {
        if (said.containsKey("then." + name) && System.currentTimeMillis() >= Long.parseLong(said.get("then"))) {
            return said.get("then." + name);
        }
        return said.getOrDefault(name, otherwise);
    }

    private int number(String name, int otherwise) {
        return Integer.parseInt(text(name, String.valueOf(otherwise)));
    }

    /**
     * Sends count messages (0: without end), one every so many ms, and prints their IDs. Keys are key-N; so many of ten
     * messages as hot says have the key alone, and go to the queue of this key.
     */
    private void produce() throws Exception {
        DefaultMQProducer p = new DefaultMQProducer(text("group", "p-staged"));
        p.setNamesrvAddr(said.get("ns"));
        p.setInstanceName(text("instance", "p"));
        p.setSendMsgTimeout(30_000); // of a machine that other tests use, too
        p.setMqClientApiTimeout(30_000);
        p.start();
        long next = System.nanoTime();
        String key = text("key", "key");
        for (int i = 0; number("count", 1) == 0 || i < number("count", 1); i++) {
            byte[] body = new byte[number("bytes", 10)];
            random.nextBytes(body); // else the client would compress it to nothing
            boolean hot = i % 10 < number("hot", 0);
            Message m = new Message(said.get("topic"), text("tag", ""), hot ? key : key + "-" + i, body);
            if (said.containsKey("property")) {
                String[] property = said.get("property").split(":", 2);
                m.putUserProperty(property[0], property[1]);
            }
            try {
                System.out.println((hot ? p.send(m, new SelectMessageQueueByHash(), key) : p.send(m)).getMsgId());
            } catch (Exception e) {
                if (number("count", 1) > 0) {
                    throw e;
                }
                e.printStackTrace(); // without end it goes on: a busy machine may refuse one
            }
            next += 1_000_000L * number("every", 0);
            long wait = next - System.nanoTime();
            Thread.sleep(Math.max(0, wait / 1_000_000));
        }
        p.shutdown();
    }

    /** Gives what sends on to the topic that "to" names what its process has consumed. */
    private Consumer<MessageExt> sender() throws Exception {
        if (!said.containsKey("to")) {
            return m -> { };
        }
        DefaultMQProducer p = new DefaultMQProducer(said.get("group") + "-sends");
        p.setNamesrvAddr(said.get("ns"));
        p.setInstanceName(text("instance", "c"));
        p.setSendMsgTimeout(30_000);
        p.setMqClientApiTimeout(30_000);
        p.start();
        return m -> {
            try {
                p.send(new Message(said.get("to"), m.getBody()));
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        };
    }

    /**
     * Consumes with so many threads, each message in so many ms, and prints their IDs; it ends after count messages (0:
     * never).
     */
    private void consume() throws Exception {
        sends = sender();
        DefaultMQPushConsumer c = new DefaultMQPushConsumer(said.get("group"));
        c.setNamesrvAddr(said.get("ns"));
        c.setInstanceName(text("instance", "c"));
        c.setMqClientApiTimeout(30_000);
        c.setConsumeThreadMin(number("threads", 20));
        c.setConsumeThreadMax(number("threads", 20));
        c.setMaxReconsumeTimes(number("retries", 16));
        c.setConsumeFromWhere("last".equals(said.get("from")) ? ConsumeFromWhere.CONSUME_FROM_LAST_OFFSET : ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        c.subscribe(said.get("topic"), text("tags", "*"));
        BlockingQueue<String> got = new LinkedBlockingQueue<>();
        Predicate<List<MessageExt>> take = all -> all.stream().allMatch(m -> take(m, got));
        if (said.containsKey("orderly")) {
            c.registerMessageListener((MessageListenerOrderly) (all, x) -> take.test(all) ? ConsumeOrderlyStatus.SUCCESS : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
        } else {
            c.registerMessageListener((MessageListenerConcurrently) (all, x) -> take.test(all) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
        }
        c.start();
        for (int i = 0; number("count", 0) == 0 || i < number("count", 0); i++) {
            System.out.println(got.take());
        }
        c.shutdown();
    }

    /** Keys that begin with fail are not consumed. With blocks, one message never finishes. */
    private boolean take(MessageExt m, BlockingQueue<String> got) {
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
        sends.accept(m);
        return got.add(m.getMsgId());
    }
}
