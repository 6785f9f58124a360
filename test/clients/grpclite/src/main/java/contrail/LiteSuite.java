package contrail;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.LitePushConsumer;
import org.apache.rocketmq.client.apis.consumer.OffsetOption;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.shaded.io.grpc.StatusRuntimeException;

/**
 * Tests the unmodified Java client's LitePushConsumer. Usage: LiteSuite ENDPOINT PREFIX [failover].
 *
 * <p>The topic PREFIXlite must exist with the type LITE, and the group PREFIXg-lite must be bound to it. With
 * "failover", the suite sends and consumes until it reads a line from standard input, while the test kills brokers. The
 * exit code is 0 if all checks pass.
 */
public final class LiteSuite {
    /** Request timeout. It includes class loading in a new JVM. */
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(20);

    /** Longer gaps between two deliveries of a lite topic are printed. */
    private static final Duration PAUSE = Duration.ofSeconds(5);

    /**
     * A delivery that is lost in a node failure blocks its lite topic for 60 s, and leadership can still move after the
     * last restart.
     */
    private static final Duration WAIT_TIMEOUT = Duration.ofSeconds(90);

    private static final int LITE_TOPICS = 20;

    private final ClientServiceProvider provider = ClientServiceProvider.loadService();
    private final ClientConfiguration config;
    private final String prefix;
    private final AtomicInteger acked = new AtomicInteger();
    private final Map<String, List<String>> received = new ConcurrentHashMap<>();
    private final Map<String, Instant> lastReceived = new ConcurrentHashMap<>();
    private final AtomicInteger failed = new AtomicInteger();

    private LiteSuite(String endpoint, String prefix) {
        this.config = ClientConfiguration.newBuilder().setEndpoints(endpoint).enableSsl(false).setRequestTimeout(REQUEST_TIMEOUT).build();
        this.prefix = prefix;
    }

    public static void main(String[] args) {
        try {
            LiteSuite suite = new LiteSuite(args[0], args[1]);
            if (args.length > 2) {
                suite.failover();
                System.out.println("OK failover");
            } else {
                suite.run();
                System.out.println("OK");
            }
            System.exit(0);
        } catch (Throwable t) {
            t.printStackTrace();
            System.exit(1);
        }
    }

    private void run() throws Exception {
        String topic = prefix + "lite";
        Producer producer = provider.newProducerBuilder().setClientConfiguration(config).setTopics(topic).build();
        List<String> want = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            send(producer, topic, "dora", "dora" + i);
            send(producer, topic, "emil", "emil" + i);
            want.add("dora" + i);
        }
        LitePushConsumer consumer = consumer(topic);
        consumer.subscribeLite("dora");
        await("dora's messages in order", () -> want.equals(received.get("dora")));
        check(received.size() == 1, "want messages of dora only, got " + received);
        consumer.subscribeLite("emil", OffsetOption.MAX_OFFSET);
        send(producer, topic, "emil", "now");
        await("emil's newest message", () -> List.of("now").equals(received.get("emil")));
        consumer.unsubscribeLite("dora");
        send(producer, topic, "dora", "late");
        send(producer, topic, "emil", "last");
        await("emil's last message", () -> List.of("now", "last").equals(received.get("emil")));
        check(want.equals(received.get("dora")), "received messages of dora after unsubscribing: " + received.get("dora"));
        consumer.close();
        producer.close();
    }

    private LitePushConsumer consumer(String topic) throws Exception {
        return provider.newLitePushConsumerBuilder().setClientConfiguration(config).setConsumerGroup(prefix + "g-lite").bindTopic(topic).setMessageListener(m -> {
            String body = StandardCharsets.UTF_8.decode(m.getBody()).toString();
            String name = m.getLiteTopic().orElse("none");
            Instant now = Instant.now();
            Instant before = lastReceived.put(name, now);
            if (before != null && Duration.between(before, now).compareTo(PAUSE) > 0) {
                System.out.println(name + " paused from " + before + " to " + now);
            }
            received.computeIfAbsent(name, k -> new CopyOnWriteArrayList<>()).add(body);
            return ConsumeResult.SUCCESS;
        }).build();
    }

    /** Checks that every acknowledged message is consumed, in order within its lite topic. */
    private void failover() throws Exception {
        String topic = prefix + "lite";
        Producer producer = provider.newProducerBuilder().setClientConfiguration(config).setTopics(topic).build();
        LitePushConsumer consumer = consumer(topic);
        for (int i = 0; i < LITE_TOPICS; i++) {
            consumer.subscribeLite("session-" + i);
        }
        AtomicBoolean stop = new AtomicBoolean();
        ExecutorService senders = Executors.newFixedThreadPool(LITE_TOPICS);
        List<Future<Integer>> sent = new ArrayList<>();
        for (int i = 0; i < LITE_TOPICS; i++) {
            String name = "session-" + i;
            sent.add(senders.submit(() -> sendUntil(stop, producer, topic, name)));
        }
        while (System.in.available() == 0) {
            System.out.println("progress " + acked + " " + received.values().stream().mapToInt(List::size).sum());
            Thread.sleep(200);
        }
        stop.set(true);
        int total = 0;
        int again = 0;
        for (int i = 0; i < LITE_TOPICS; i++) {
            String name = "session-" + i;
            int n = sent.get(i).get();
            try {
                await(n + " messages of " + name, () -> countInOrder(name) == n);
            } catch (IllegalStateException e) {
                throw new IllegalStateException(e.getMessage() + "; " + progress(), e);
            }
            total += n;
            again += received.get(name).size() - n;
        }
        System.out.println(total + " messages in " + LITE_TOPICS + " lite topics, " + again + " redelivered, " + failed + " sends failed");
        consumer.close();
        producer.close();
    }

    /** Describes each lite topic's message count and last delivery, to show which ones are stuck. */
    private String progress() {
        List<String> all = new ArrayList<>();
        received.forEach((name, bodies) -> all.add(name + " had " + bodies.size() + ", the last at " + lastReceived.get(name)));
        return "at " + Instant.now() + ": " + all;
    }

    /** Sends 0, 1, 2 and so on until stopped, retrying each until it succeeds. Returns the number sent. */
    private int sendUntil(AtomicBoolean stop, Producer producer, String topic, String name) throws Exception {
        int n = 0;
        while (!stop.get()) {
            try {
                send(producer, topic, name, Integer.toString(n));
                n++;
                acked.incrementAndGet();
            } catch (ClientException | StatusRuntimeException e) {
                failed.incrementAndGet();
            }
            Thread.sleep(100);
        }
        return n;
    }

    /** Counts a lite topic's distinct sequence numbers. Fails if one first appears before its predecessor. */
    private int countInOrder(String name) {
        int next = 0;
        for (String body : received.getOrDefault(name, List.of())) {
            int n = Integer.parseInt(body);
            check(n <= next, name + ": " + n + " was delivered before " + next);
            if (n == next) {
                next++;
            }
        }
        return next;
    }

    private void send(Producer producer, String topic, String liteTopic, String body) throws Exception {
        producer.send(provider.newMessageBuilder().setTopic(topic).setLiteTopic(liteTopic).setBody(body.getBytes(StandardCharsets.UTF_8)).build());
    }

    private static void await(String what, BooleanSupplier done) throws InterruptedException {
        for (long end = System.nanoTime() + WAIT_TIMEOUT.toNanos(); !done.getAsBoolean(); Thread.sleep(20)) {
            check(System.nanoTime() < end, "timed out waiting for: " + what);
        }
    }

    private static void check(boolean ok, String what) {
        if (!ok) {
            throw new IllegalStateException(what);
        }
    }
}
