package contrail;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.RPCHook;

/** Sends and consumes every message type. test/networks/ledger_test.go describes the arguments and the output. */
final class Everything implements TransactionListener {
    private static final List<String> KINDS =
        List.of("normal", "retried", "ordered", "delayed", "scheduled", "committed", "checked", "aborted");

    public static void main(String[] args) throws Exception {
        String address = args[0];
        String name = args[1];
        RPCHook user = new AclClientRPCHook(new SessionCredentials(args[2], args[3]));
        MessageListenerConcurrently inAnyOrder = (all, context) -> {
            MessageExt m = all.get(0);
            if (m.getKeys().startsWith("retried") && m.getReconsumeTimes() == 0) {
                context.setDelayLevelWhenNextConsume(1);
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
            record("remoting-any", m.getKeys());
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        };
        // Only the first start can be too slow, because it loads the client's classes.
        Chaos.start(() -> {
            DefaultMQPushConsumer any = consumer(address, user, "remoting-any", "normal", "delay", "txn");
            any.registerMessageListener(inAnyOrder);
            return any;
        }, DefaultMQPushConsumer::start, DefaultMQPushConsumer::shutdown);
        DefaultMQPushConsumer fifo = consumer(address, user, "remoting-fifo", "fifo");
        fifo.registerMessageListener((MessageListenerOrderly) (all, context) -> {
            record("remoting-fifo", all.get(0).getKeys());
            return ConsumeOrderlyStatus.SUCCESS;
        });
        fifo.start();
        TransactionMQProducer p = new TransactionMQProducer(name, user);
        p.setNamesrvAddr(address);
        p.setTransactionListener(new Everything());
        p.start();
        System.out.println("started");
        System.in.read();
        Thread stop = Chaos.watchStdin();
        List<Thread> senders = new ArrayList<>();
        for (String kind : KINDS) {
            senders.add(new Thread(() -> produce(p, name, kind, stop)));
        }
        senders.forEach(Thread::start);
        for (Thread t : senders) {
            t.join();
        }
        System.out.println("stopped");
    }

    private static DefaultMQPushConsumer consumer(String address, RPCHook user, String group, String... topics) throws Exception {
        DefaultMQPushConsumer c = new DefaultMQPushConsumer(group, user, new AllocateMessageQueueAveragely());
        c.setNamesrvAddr(address);
        c.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        for (String topic : topics) {
            c.subscribe(topic, "*");
        }
        return c;
    }

    private static void produce(TransactionMQProducer p, String name, String kind, Thread stop) {
        for (int n = 0; stop.isAlive(); ) {
            String key = kind + "." + name + "." + n;
            try {
                Thread.sleep(500);
                record("tried", key);
                send(p, kind, key, n % 12);
                record("sent", key);
                n++;
            } catch (Exception e) {
                System.err.println(key + ": " + e);
            }
        }
    }

    private static void send(TransactionMQProducer p, String kind, String key, int lane) throws Exception {
        Message m = new Message("normal", "", key, key.getBytes());
        switch (kind) {
            case "normal", "retried" -> p.send(m);
            case "ordered" -> {
                m.setTopic("fifo");
                p.send(m, (queues, message, arg) -> queues.get(lane % queues.size()), null);
            }
            case "delayed" -> {
                m.setTopic("delay");
                m.setDelayTimeLevel(1);
                p.send(m);
            }
            case "scheduled" -> {
                m.setTopic("delay");
                m.getProperties().put("TIMER_DELIVER_MS", String.valueOf(System.currentTimeMillis() + 2000));
                p.send(m);
            }
            default -> {
                m.setTopic("txn");
                p.sendMessageInTransaction(m, null);
            }
        }
    }

    private static void record(String event, String key) {
        System.out.println(event + " " + key + " " + ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now()));
    }

    private static LocalTransactionState decide(Message m) {
        return m.getKeys().startsWith("aborted") ? LocalTransactionState.ROLLBACK_MESSAGE : LocalTransactionState.COMMIT_MESSAGE;
    }

    @Override
    public LocalTransactionState executeLocalTransaction(Message m, Object arg) {
        return m.getKeys().startsWith("checked") ? LocalTransactionState.UNKNOW : decide(m);
    }

    @Override
    public LocalTransactionState checkLocalTransaction(MessageExt m) {
        return decide(m);
    }
}
