package contrail;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.message.*;
import org.apache.rocketmq.remoting.RPCHook;

/**
 * Sends and consumes the topics normal, ordered, returning (also ordered), txn and scheduled, and prints a ledger:
 * "sent TOPIC ID BROKER" for each acknowledged send, and "got GROUP ID BROKER" for each delivery. A topic's group is g-TOPIC.
 * The group g-broadcast also reads normal, and g-dead dead-letters its first five messages. A line on standard input stops the
 * producers.
 *
 * <p>Arguments: the name server, and optionally an access key and a secret. Properties: poll (the route and heartbeat
 * interval in ms), timers (use 5.x timers besides delay levels), far (the delay of the distant timers in ms).
 */
public class Applications {
    static final int KEYS = 7;
    static final List<Thread> senders = new CopyOnWriteArrayList<>();
    static volatile boolean stopped;
    static String nameServer;
    static RPCHook hook;

    interface Send { SendResult send(Message m, int id) throws Exception; }

    public static void main(String[] args) throws Exception {
        nameServer = args[0];
        hook = args.length > 1 ? new AclClientRPCHook(new SessionCredentials(args[1], args[2])) : null;
        for (String topic : List.of("normal", "ordered", "returning", "txn", "scheduled")) consume("g-" + topic, topic, "one");
        consume("g-normal", "normal", "two");
        consume("g-broadcast", "normal", "two");
        consume("g-dead", "normal", "two");

        DefaultMQProducer p = configure(new DefaultMQProducer("producers", hook), "producer");
        p.start();
        TransactionMQProducer txn = configure(new TransactionMQProducer("transactions", hook), "producer");
        txn.setTransactionListener(new TransactionListener() {
            // Every second transaction stays open until the broker checks it, and every fifth is rolled back.
            public LocalTransactionState executeLocalTransaction(Message m, Object arg) {
                return id(m) % 2 == 0 ? LocalTransactionState.UNKNOW : decide(m);
            }
            public LocalTransactionState checkLocalTransaction(MessageExt m) { return decide(m); }
            LocalTransactionState decide(Message m) {
                return id(m) % 5 == 0 ? LocalTransactionState.ROLLBACK_MESSAGE : LocalTransactionState.COMMIT_MESSAGE;
            }
        });
        txn.start();
        produce("normal", (m, id) -> p.send(m));
        for (String topic : List.of("ordered", "returning")) {
            produce(topic, (m, id) -> p.send(m, (queues, message, arg) -> queues.get(id % KEYS * 5 % queues.size()), null));
        }
        produce("txn", (m, id) -> txn.sendMessageInTransaction(m, null));
        produce("scheduled", (m, id) -> {
            boolean far = id < 40;
            if (Boolean.getBoolean("timers") && id % 2 == 0) {
                long due = System.currentTimeMillis() + (far ? Long.getLong("far", 7_200_000) : 3000);
                MessageAccessor.putProperty(m, "TIMER_DELIVER_MS", Long.toString(due));
                m.putUserProperty("due", Long.toString(due));
            } else {
                m.setDelayTimeLevel(far ? 18 : 1);
            }
            return p.send(m);
        });
        if (System.in.read() < 0) return;
        stopped = true;
        for (Thread t : senders) t.join();
        System.out.println("stopped");
    }

    static int id(Message m) { return Integer.parseInt(new String(m.getBody()).trim()); }

    static <C extends ClientConfig> C configure(C c, String instance) {
        c.setNamesrvAddr(nameServer);
        c.setInstanceName(instance);
        c.setPollNameServerInterval(Integer.getInteger("poll", 30_000));
        c.setHeartbeatBrokerInterval(Integer.getInteger("poll", 30_000));
        return c;
    }

    /** Sends the IDs in order, and repeats a send until it is acknowledged. Some bodies are large enough to be compressed. */
    static void produce(String topic, Send send) {
        Thread t = new Thread(() -> {
            for (int id = 0; !stopped; java.util.concurrent.locks.LockSupport.parkNanos(50_000_000)) {
                try {
                    byte[] body = (id + " ".repeat(id % 9 == 0 ? 5000 : 0)).getBytes();
                    SendResult r = send.send(new Message(topic, "tag", topic + id, body), id);
                    System.out.println("sent " + topic + " " + id++ + " " + r.getMessageQueue().getBrokerName());
                } catch (Exception e) {
                    System.out.println("failed " + topic + " " + id + " -");
                }
            }
        });
        senders.add(t);
        t.start();
    }

    /**
     * Starts a consumer, in up to three attempts. The 5.x client gives up if its first route request fails, which happens on a
     * busy machine. Only Apache's servers are involved, because the applications start before Contrail joins.
     */
    static void consume(String group, String topic, String instance) throws Exception {
        for (int attempt = 1; ; attempt++) {
            DefaultMQPushConsumer c = consumer(group, topic, instance);
            try {
                c.start();
                c.getDefaultMQPushConsumerImpl().doRebalance(); // so that it has its queues before the first send
                return;
            } catch (IllegalStateException e) {
                if (attempt == 3) throw e;
                e.printStackTrace();
                c.shutdown();
            }
        }
    }

    static DefaultMQPushConsumer consumer(String group, String topic, String instance) throws Exception {
        DefaultMQPushConsumer c = configure(new DefaultMQPushConsumer(group, hook, new AllocateMessageQueueAveragely()), instance);
        c.setConsumeThreadMin(2);
        c.subscribe(topic, "*");
        if (group.equals("g-broadcast")) { // MessageModel is in different packages in 4.9 and 5.x
            Class<?> model = c.getMessageModel().getClass();
            c.getClass().getMethod("setMessageModel", model).invoke(c, model.getField("BROADCASTING").get(null));
        }
        if (topic.equals("ordered") || topic.equals("returning")) {
            c.registerMessageListener((MessageListenerOrderly) (all, context) -> {
                record(group, all.get(0), context.getMessageQueue());
                return ConsumeOrderlyStatus.SUCCESS;
            });
        } else {
            c.registerMessageListener((MessageListenerConcurrently) (all, context) -> {
                MessageExt m = all.get(0);
                boolean dead = group.equals("g-dead") && id(m) < 5;
                if (dead || group.equals("g-normal") && id(m) % 50 == 0 && m.getReconsumeTimes() == 0) {
                    context.setDelayLevelWhenNextConsume(dead ? -1 : id(m) == 0 ? 18 : 1);
                    return ConsumeConcurrentlyStatus.RECONSUME_LATER;
                }
                record(group, m, context.getMessageQueue());
                return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
        }
        return c;
    }

    static void record(String group, MessageExt m, MessageQueue q) {
        String due = m.getUserProperty("due"); // Apache rounds it down to a second
        boolean early = due != null && System.currentTimeMillis() < Long.parseLong(due) - 1000;
        System.out.println((early ? "early " : "got ") + group + " " + id(m) + " " + q.getBrokerName());
    }
}
