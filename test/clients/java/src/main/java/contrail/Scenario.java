package contrail;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.RPCHook;

/**
 * Base class of the scenarios. It creates clients for one name server with a common name prefix, and provides
 * assertions.
 */
abstract class Scenario implements AutoCloseable {
    final String address;
    final String prefix;
    final List<Runnable> closers = new ArrayList<>();

    Scenario(String address, String prefix) {
        this.address = address;
        this.prefix = prefix;
    }

    /** Stops the clients, the newest first. */
    @Override
    public void close() {
        Collections.reverse(closers);
        closers.forEach(Runnable::run);
        closers.clear();
    }

    static void check(boolean ok, String what) {
        if (!ok) {
            throw new IllegalStateException(what);
        }
    }

    static void await(String what, BooleanSupplier done) throws InterruptedException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
        while (!done.getAsBoolean()) {
            check(System.nanoTime() < end, "timed out after 90 s waiting for: " + what);
            Thread.sleep(20);
        }
    }

    /** Returns a hook that signs requests with the credentials in the environment, or null if there are none. */
    static RPCHook hook() {
        String name = System.getenv("ACCESS_KEY");
        return name == null ? null : new AclClientRPCHook(new SessionCredentials(name, System.getenv("SECRET_KEY")));
    }

    static Message message(String topic, String body) {
        return message(topic, "t", body);
    }

    static Message message(String topic, String tag, String body) {
        return new Message(topic, tag, "key-" + body, body.getBytes());
    }

    DefaultMQProducer producer(String group) throws Exception {
        return started(new DefaultMQProducer(prefix + group, hook()), group);
    }

    /**
     * Configures a client for this cluster. The timeout is long, because a new JVM may need seconds for its first
     * connection.
     */
    <C extends ClientConfig> C client(C c, String instance) {
        c.setNamesrvAddr(address);
        c.setInstanceName(prefix + instance);
        c.setMqClientApiTimeout(30_000);
        return c;
    }

    <P extends DefaultMQProducer> P started(P p, String instance) throws Exception {
        client(p, instance);
        p.setSendMsgTimeout(30_000);
        p.start();
        p.getDefaultMQProducerImpl().getMqClientFactory().getMQAdminImpl().setTimeoutMillis(30_000); // route queries have a separate timeout
        closers.add(p::shutdown);
        return p;
    }

    /** Returns a push consumer that starts at the first offset. The caller must subscribe and start it. */
    DefaultMQPushConsumer consumer(String group, String instance) {
        DefaultMQPushConsumer c = new DefaultMQPushConsumer(prefix + group, hook(), new AllocateMessageQueueAveragely());
        client(c, instance);
        c.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        closers.add(c::shutdown);
        return c;
    }

    /**
     * Waits for exactly n dead letters of a group and returns them. The topic does not exist until the first one is
     * stored. The consumer uses CONSUME_FROM_FIRST_OFFSET instead of a seek, because in 4.9.8 a seek that interrupts a
     * pull can be lost.
     */
    List<MessageExt> deadLetters(String group, int n) throws Exception {
        String topic = "%DLQ%" + prefix + group;
        List<MessageExt> found = new ArrayList<>();
        DefaultLitePullConsumer pull = new DefaultLitePullConsumer(prefix + "dlq-" + group, hook());
        client(pull, "dlq-" + group);
        pull.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        pull.start();
        try {
            await("the topic " + topic, () -> {
                try {
                    pull.assign(pull.fetchMessageQueues(topic));
                    return true;
                } catch (Exception e) {
                    return false;
                }
            });
            await("dead letters of " + group, () -> {
                found.addAll(pull.poll(200));
                return found.size() >= n;
            });
        } finally {
            pull.shutdown();
        }
        check(found.size() == n, "dead letters " + found);
        return found;
    }
}
