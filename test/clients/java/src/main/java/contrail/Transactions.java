package contrail;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.client.producer.TransactionSendResult;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Tests transactions that are committed or rolled back immediately, by a status check, or by another producer of the
 * group.
 */
final class Transactions extends Scenario {
    private final Map<String, AtomicInteger> checks = new ConcurrentHashMap<>();

    private Transactions(String address, String prefix) {
        super(address, prefix);
    }

    static void run(String address, String prefix) throws Exception {
        try (Transactions t = new Transactions(address, prefix)) {
            t.decided();
            t.orphaned();
        }
    }

    /**
     * Starts a producer that decides each transaction by the first word of its body, either immediately or in a status
     * check.
     */
    private TransactionMQProducer producer(String group, String instance) throws Exception {
        TransactionMQProducer p = new TransactionMQProducer(prefix + group, hook());
        p.setTransactionListener(new TransactionListener() {
            @Override
            public LocalTransactionState executeLocalTransaction(Message m, Object arg) {
                return switch (firstWord(m)) {
                    case "commit" -> LocalTransactionState.COMMIT_MESSAGE;
                    case "rollback" -> LocalTransactionState.ROLLBACK_MESSAGE;
                    default -> LocalTransactionState.UNKNOW;
                };
            }

            @Override
            public LocalTransactionState checkLocalTransaction(MessageExt m) {
                String body = new String(m.getBody());
                int times = checks.computeIfAbsent(body, b -> new AtomicInteger()).incrementAndGet();
                check(m.getTopic().startsWith(prefix) && m.getTransactionId() != null, "status check for " + m);
                return switch (firstWord(m)) {
                    case "later" -> LocalTransactionState.COMMIT_MESSAGE;
                    case "second" -> times < 2 ? LocalTransactionState.UNKNOW : LocalTransactionState.COMMIT_MESSAGE;
                    case "regret" -> LocalTransactionState.ROLLBACK_MESSAGE;
                    default -> LocalTransactionState.UNKNOW;
                };
            }
        });
        return started(p, instance);
    }

    private static String firstWord(Message m) {
        return new String(m.getBody()).split("-")[0];
    }

    private Set<String> consume(String group, String topic) throws Exception {
        Set<String> seen = ConcurrentHashMap.newKeySet();
        DefaultMQPushConsumer c = consumer(group, group);
        c.subscribe(topic, "*");
        c.registerMessageListener((MessageListenerConcurrently) (msgs, ctx) -> {
            for (MessageExt m : msgs) {
                check(seen.add(new String(m.getBody())), "delivered twice: " + new String(m.getBody()));
                check(m.getTopic().equals(topic) && m.getKeys().startsWith("key-") && m.getProperty("TRAN_MSG") == null, "delivered as " + m);
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        c.start();
        return seen;
    }

    private void decided() throws Exception {
        String topic = prefix + "txn";
        TransactionMQProducer p = producer("p-txn", "p-txn");
        for (int i = 0; i < 5; i++) {
            for (String firstWord : List.of("commit", "rollback", "later", "second", "regret")) {
                TransactionSendResult r = p.sendMessageInTransaction(message(topic, firstWord + "-" + i), null);
                check(r.getTransactionId() != null && r.getMsgId() != null, "result " + r);
            }
        }
        Set<String> seen = consume("g-txn", topic);
        await("committed messages, " + seen, () -> seen.size() == 15);
        check(seen.stream().allMatch(b -> b.matches("(commit|later|second)-.*")), "seen " + seen);
        await("all status checks", () -> checks.size() == 15);
        checks.forEach((body, times) -> check(times.get() == (body.startsWith("second") ? 2 : 1), body + " was checked " + times + " times"));
    }

    /** If the original producer is gone, the status check goes to another producer of its group. */
    private void orphaned() throws Exception {
        String topic = prefix + "orphans";
        TransactionMQProducer gone = producer("p-orphans", "p-orphans-1");
        gone.sendMessageInTransaction(message(topic, "later-orphan"), null);
        gone.shutdown(); // close shuts it down again, which has no effect
        TransactionMQProducer successor = producer("p-orphans", "p-orphans-2");
        successor.sendMessageInTransaction(message(topic, "commit-heir"), null);
        Set<String> seen = consume("g-orphans", topic);
        await("the orphan, " + seen, () -> seen.contains("later-orphan") && seen.contains("commit-heir"));
    }
}
