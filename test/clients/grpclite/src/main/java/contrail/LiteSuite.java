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
 * The unmodified Java client's LitePushConsumer: LiteSuite ENDPOINT PREFIX [failover]. Topic PREFIXlite of type LITE must exist, and group PREFIXg-lite that is
 * bound to it. Exit code 0 says that all checks held. With failover it sends to lite topics, and consumes them, until a line comes in, while brokers fail.
 */
public final class LiteSuite {
    /** A new process loads its classes meanwhile. */
    private static final Duration START = Duration.ofSeconds(20);

    /** A lite topic that gets nothing for longer is named in the output. */
    private static final Duration PAUSE = Duration.ofSeconds(5);

    /** A delivery that is lost with a node blocks its lite topic for 60 s. Leaders still move after the last restart. */
    private static final Duration PATIENCE = Duration.ofSeconds(90);

    private static final int LITE_TOPICS = 20;

    private final ClientServiceProvider provider = ClientServiceProvider.loadService();
    private final ClientConfiguration config;
    private final String prefix;
    private final AtomicInteger acked = new AtomicInteger();
    private final Map<String, List<String>> heard = new ConcurrentHashMap<>();
    private final Map<String, Instant> lastHeard = new ConcurrentHashMap<>();
    private final AtomicInteger failed = new AtomicInteger();

    private LiteSuite(String endpoint, String prefix) {
        this.config = ClientConfiguration.newBuilder().setEndpoints(endpoint).enableSsl(false).setRequestTimeout(START).build();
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
            say(producer, topic, "dora", "dora" + i);
            say(producer, topic, "emil", "emil" + i);
            want.add("dora" + i);
        }
        LitePushConsumer consumer = consumer(topic);
        consumer.subscribeLite("dora");
        await("dora's messages in order", () -> want.equals(heard.get("dora")));
        check(heard.size() == 1, "only dora is heard: " + heard);
        consumer.subscribeLite("emil", OffsetOption.MAX_OFFSET);
        say(producer, topic, "emil", "now");
        await("emil's newest message", () -> List.of("now").equals(heard.get("emil")));
        consumer.unsubscribeLite("dora");
        say(producer, topic, "dora", "late");
        say(producer, topic, "emil", "last");
        await("emil's last message", () -> List.of("now", "last").equals(heard.get("emil")));
        check(want.equals(heard.get("dora")), "dora was heard after the subscription ended: " + heard.get("dora"));
        consumer.close();
        producer.close();
    }

    private LitePushConsumer consumer(String topic) throws Exception {
        return provider.newLitePushConsumerBuilder().setClientConfiguration(config).setConsumerGroup(prefix + "g-lite").bindTopic(topic).setMessageListener(m -> {
            String body = StandardCharsets.UTF_8.decode(m.getBody()).toString();
            String name = m.getLiteTopic().orElse("none");
            Instant now = Instant.now();
            Instant before = lastHeard.put(name, now);
            if (before != null && Duration.between(before, now).compareTo(PAUSE) > 0) {
                System.out.println(name + " paused from " + before + " to " + now);
            }
            heard.computeIfAbsent(name, k -> new CopyOnWriteArrayList<>()).add(body);
            return ConsumeResult.SUCCESS;
        }).build();
    }

    /** No message that was acknowledged may be missing, and each lite topic comes in order. */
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
            System.out.println("progress " + acked + " " + heard.values().stream().mapToInt(List::size).sum());
            Thread.sleep(200);
        }
        stop.set(true);
        int total = 0;
        int again = 0;
        for (int i = 0; i < LITE_TOPICS; i++) {
            String name = "session-" + i;
            int n = sent.get(i).get();
            try {
                await(n + " messages of " + name, () -> firsts(name) == n);
            } catch (IllegalStateException e) {
                throw new IllegalStateException(e.getMessage() + "; " + progress(), e);
            }
            total += n;
            again += heard.get(name).size() - n;
        }
        System.out.println(total + " messages in " + LITE_TOPICS + " lite topics, " + again + " came again, " + failed + " sends failed");
        consumer.close();
        producer.close();
    }

    /** Tells whether one lite topic stands still or all do, and since when. */
    private String progress() {
        List<String> all = new ArrayList<>();
        heard.forEach((name, bodies) -> all.add(name + " had " + bodies.size() + ", the last at " + lastHeard.get(name)));
        return "at " + Instant.now() + ": " + all;
    }

    /** Sends 0, 1, 2 and so on, each until it is acknowledged. */
    private int sendUntil(AtomicBoolean stop, Producer producer, String topic, String name) throws Exception {
        int n = 0;
        while (!stop.get()) {
            try {
                say(producer, topic, name, Integer.toString(n));
                n++;
                acked.incrementAndGet();
            } catch (ClientException | StatusRuntimeException e) {
                failed.incrementAndGet();
            }
            Thread.sleep(100);
        }
        return n;
    }

    /** How many numbers of a lite topic came, each for the first time only after the one before it. */
    private int firsts(String name) {
        int next = 0;
        for (String body : heard.getOrDefault(name, List.of())) {
            int n = Integer.parseInt(body);
            check(n <= next, name + ": " + n + " came before " + next);
            if (n == next) {
                next++;
            }
        }
        return next;
    }

    private void say(Producer producer, String topic, String liteTopic, String body) throws Exception {
        producer.send(provider.newMessageBuilder().setTopic(topic).setLiteTopic(liteTopic).setBody(body.getBytes(StandardCharsets.UTF_8)).build());
    }

    private static void await(String what, BooleanSupplier done) throws InterruptedException {
        for (long end = System.nanoTime() + PATIENCE.toNanos(); !done.getAsBoolean(); Thread.sleep(20)) {
            check(System.nanoTime() < end, "not in time: " + what);
        }
    }

    private static void check(boolean ok, String what) {
        if (!ok) {
            throw new IllegalStateException(what);
        }
    }
}
