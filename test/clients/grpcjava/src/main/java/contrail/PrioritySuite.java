package contrail;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.shaded.io.grpc.StatusRuntimeException;

/**
 * Tests priority messages with the unmodified Java client. Usage: PrioritySuite ENDPOINT TOPIC GROUP. The topic must have the type PRIORITY and 8 queues.
 *
 * The suite sends messages, then checks that first deliveries arrive in descending priority. Halfway through it prints "half" and waits for a line on standard
 * input, so that the test can kill a broker. A call on a broken connection throws StatusRuntimeException, which the client does not wrap in ClientException.
 * setPriority is called by reflection because this file is also compiled against clients before 5.1.1.
 */
public final class PrioritySuite {
    private static final int MESSAGES = 400;
    private static final int QUEUES = 8;

    private PrioritySuite() { }

    public static void main(String[] args) {
        try {
            run(args[0], args[1], args[2]);
            System.out.println("OK priorities");
            System.exit(0);
        } catch (Throwable t) {
            t.printStackTrace();
            System.exit(1);
        }
    }

    private static void run(String endpoint, String topic, String group) throws Exception {
        ClientServiceProvider provider = ClientServiceProvider.loadService();
        ClientConfiguration config = ClientConfiguration.newBuilder().setEndpoints(endpoint).enableSsl(false).setRequestTimeout(Duration.ofSeconds(20)).build();
        Map<String, Integer> want = new HashMap<>();
        try (Producer p = provider.newProducerBuilder().setClientConfiguration(config).setTopics(topic).build()) {
            for (int i = 0; i < MESSAGES; i++) {
                int priority = i * 7 % 10;
                MessageBuilder m = provider.newMessageBuilder().setTopic(topic).setBody(Integer.toString(i).getBytes(StandardCharsets.UTF_8));
                MessageBuilder.class.getMethod("setPriority", int.class).invoke(m, priority);
                p.send(m.build());
                want.put(Integer.toString(i), priority);
            }
        }
        try (SimpleConsumer c = provider.newSimpleConsumerBuilder().setClientConfiguration(config).setConsumerGroup(group).setAwaitDuration(Duration.ofSeconds(5))
            .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL)).build()) {
            consume(c, want);
        }
    }

    private static void consume(SimpleConsumer c, Map<String, Integer> want) throws Exception {
        int last = QUEUES;
        boolean paused = false;
        long end = System.nanoTime() + Duration.ofSeconds(90).toNanos();
        while (!want.isEmpty()) {
            if (System.nanoTime() > end) {
                throw new IllegalStateException("timed out after 90 s waiting for: " + want.size() + " messages");
            }
            for (MessageView m : tryReceive(c)) {
                String body = StandardCharsets.UTF_8.decode(m.getBody()).toString();
                Integer priority = want.get(body);
                if (priority != null && m.getDeliveryAttempt() == 1) {
                    int queue = Math.min(priority, QUEUES - 1);
                    if (queue > last) {
                        throw new IllegalStateException("priority " + priority + " was delivered after " + last);
                    }
                    last = queue;
                }
                try {
                    c.ack(m);
                    want.remove(body);
                } catch (ClientException | StatusRuntimeException e) {
                    System.out.println("ack: " + e.getMessage());
                }
            }
            if (!paused && want.size() <= MESSAGES / 2) {
                paused = true;
                System.out.println("half");
                System.in.read();
            }
        }
    }

    private static List<MessageView> tryReceive(SimpleConsumer c) {
        try {
            return c.receive(16, Duration.ofSeconds(10));
        } catch (ClientException | StatusRuntimeException e) {
            System.out.println("receive: " + e.getMessage());
            return new ArrayList<>();
        }
    }
}
