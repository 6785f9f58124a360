package contrail;

import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Generates load while the test kills nodes. It runs until it reads from standard input, and prints one event per line.
 * Message bodies have the form LANE-NUMBER, where a lane is one sender thread.
 *
 * <p>"A millis lane number broker queue offset" is an acknowledged send, "F millis lane number reason" is a send that
 * failed despite the client's retries, and "C millis lane number broker queue offset" is a consumed message.
 * A consumer first prints "started".
 */
final class Chaos {
    private static final int LANES = 48;
    private static final int ROUTE_MILLIS = Integer.getInteger("route", 30_000); // the client's default
    static final PrintStream OUT = new PrintStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out), 1 << 16), false);

    private Chaos() {}

    static void print(String line) {
        synchronized (OUT) {
            OUT.println(line);
        }
    }

    static Thread watchStdin() {
        Thread t = new Thread(() -> {
            try {
                System.in.read();
            } catch (Exception e) {
                System.err.println(e);
            }
        });
        t.setDaemon(true);
        t.start();
        return t;
    }

    /** Sends as many messages per second as the system property "rate" specifies, with the client's default retries. */
    static void produce(String address, String prefix) throws Exception {
        int rate = Integer.getInteger("rate", 2000);
        DefaultMQProducer p = new DefaultMQProducer(prefix + "p-chaos");
        p.setNamesrvAddr(address);
        p.setPollNameServerInterval(ROUTE_MILLIS);
        p.start();
        Thread stdinWatcher = watchStdin();
        Thread[] lanes = new Thread[LANES];
        for (int i = 0; i < LANES; i++) {
            int lane = i;
            lanes[i] = new Thread(() -> lane(p, prefix + "chaos", lane, TimeUnit.SECONDS.toNanos(1) * LANES / rate, stdinWatcher));
            lanes[i].start();
        }
        while (stdinWatcher.isAlive()) {
            Thread.sleep(100);
            OUT.flush();
        }
        for (Thread t : lanes) {
            t.join();
        }
        OUT.flush();
        p.shutdown();
    }

    private static void lane(DefaultMQProducer p, String topic, int lane, long intervalNanos, Thread stdinWatcher) {
        long next = System.nanoTime();
        for (long n = 0; stdinWatcher.isAlive(); n++) {
            long wait = next - System.nanoTime();
            if (wait > 0) {
                java.util.concurrent.locks.LockSupport.parkNanos(wait);
            } else if (wait < -TimeUnit.MILLISECONDS.toNanos(200)) {
                next = System.nanoTime(); // do not make up for sends missed during an outage
            }
            next += intervalNanos;
            sendOne(p, topic, lane, n);
        }
    }

    private static void sendOne(DefaultMQProducer p, String topic, int lane, long n) {
        Message m = new Message(topic, "t", (lane + "-" + n).getBytes());
        try {
            SendResult r = p.send(m);
            print("A " + System.currentTimeMillis() + " " + lane + " " + n + " " + r.getMessageQueue().getBrokerName() + " "
                + r.getMessageQueue().getQueueId() + " " + r.getQueueOffset());
        } catch (Exception e) {
            print("F " + System.currentTimeMillis() + " " + lane + " " + n + " " + e.toString().replace('\n', ' '));
        }
    }

    /**
     * Runs a consumer of the topic that produce sends to. It is orderly, unless the system property "work" gives it a few concurrent
     * threads that take that many milliseconds for each message. The property "group" is appended to its group's name.
     */
    static void consume(String address, String prefix) throws Exception {
        DefaultMQPushConsumer c = start(() -> pushConsumer(address, prefix), DefaultMQPushConsumer::start, DefaultMQPushConsumer::shutdown);
        print("started");
        Thread stdinWatcher = watchStdin();
        while (stdinWatcher.isAlive()) {
            Thread.sleep(100);
            OUT.flush();
        }
        c.shutdown();
        OUT.flush();
    }

    /** Is like consume, with a lite pull consumer. */
    static void poll(String address, String prefix) throws Exception {
        DefaultLitePullConsumer c = start(() -> liteConsumer(address, prefix), DefaultLitePullConsumer::start, DefaultLitePullConsumer::shutdown);
        print("started");
        Thread stdinWatcher = watchStdin();
        while (stdinWatcher.isAlive()) {
            for (MessageExt m : c.poll(100)) {
                Thread.sleep(Integer.getInteger("work", 0) / 2); // as fast as two threads
                consumed(m);
            }
            OUT.flush();
        }
        c.shutdown();
    }

    interface Action<T> {
        void run(T consumer) throws Exception;
    }

    /**
     * Creates and starts a consumer, as often as the system property "starts" allows. On a busy machine a cold JVM can miss the
     * client's 3 s timeout for its first route. The client then closes its connection, which makes the start fail.
     */
    static <T> T start(Callable<T> create, Action<T> start, Action<T> shutdown) throws Exception {
        for (int attempt = 1; ; attempt++) {
            T c = create.call();
            try {
                start.run(c);
                return c;
            } catch (IllegalStateException e) {
                if (attempt == Integer.getInteger("starts", 5)) {
                    throw e;
                }
                e.printStackTrace();
                shutdown.run(c);
                Thread.sleep(1000);
            }
        }
    }

    private static DefaultLitePullConsumer liteConsumer(String address, String prefix) throws Exception {
        DefaultLitePullConsumer c = new DefaultLitePullConsumer(prefix + "g-chaos" + System.getProperty("group", ""));
        c.setNamesrvAddr(address);
        c.setPollNameServerInterval(ROUTE_MILLIS);
        c.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        c.subscribe(prefix + "chaos", "*");
        return c;
    }

    private static DefaultMQPushConsumer pushConsumer(String address, String prefix) throws Exception {
        DefaultMQPushConsumer c = new DefaultMQPushConsumer(prefix + "g-chaos" + System.getProperty("group", ""));
        c.setNamesrvAddr(address);
        c.setPollNameServerInterval(ROUTE_MILLIS);
        c.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        c.subscribe(prefix + "chaos", "*");
        int workMillis = Integer.getInteger("work", 0);
        if (workMillis == 0) {
            c.registerMessageListener((MessageListenerOrderly) (msgs, ctx) -> {
                msgs.forEach(Chaos::consumed);
                return ConsumeOrderlyStatus.SUCCESS;
            });
            return c;
        }
        c.setConsumeThreadMin(2);
        c.registerMessageListener((MessageListenerConcurrently) (msgs, ctx) -> {
            java.util.concurrent.locks.LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(workMillis));
            msgs.forEach(Chaos::consumed);
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        return c;
    }

    private static void consumed(MessageExt m) {
        print("C " + System.currentTimeMillis() + " " + new String(m.getBody()).replace('-', ' ') + " " + m.getBrokerName() + " "
            + m.getQueueId() + " " + m.getQueueOffset());
    }
}
