package contrail;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * A consumer that fails every payment in Swiss francs, a third of the total. Failed messages are dead-lettered without
 * a retry.
 */
final class Causes extends Scenario {

    private static final int PAYMENTS = 300;

    private Causes(String address, String prefix) {
        super(address, prefix);
    }

    static void run(String address, String prefix) throws Exception {
        try (Causes s = new Causes(address, prefix)) {
            s.payments();
        }
    }

    private void payments() throws Exception {
        DefaultMQProducer p = producer("p-causes");
        for (int i = 0; i < PAYMENTS; i++) {
            Message m = message(prefix + "causes", "paid", String.valueOf(i));
            m.putUserProperty("currency", i % 3 == 0 ? "CHF" : "EUR");
            p.send(m);
        }
        Set<String> seen = ConcurrentHashMap.newKeySet();
        DefaultMQPushConsumer c = consumer("g-causes", "c-causes");
        c.subscribe(prefix + "causes", "*");
        c.registerMessageListener((MessageListenerConcurrently) (msgs, ctx) -> {
            ctx.setDelayLevelWhenNextConsume(-1);
            boolean all = true;
            for (MessageExt m : msgs) {
                seen.add(new String(m.getBody()));
                all &= !"CHF".equals(m.getUserProperty("currency"));
            }
            return all ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER;
        });
        c.start();
        await("all payments", () -> seen.size() == PAYMENTS);
        check(deadLetters("g-causes", PAYMENTS / 3).size() == PAYMENTS / 3, "dead letters");
    }
}
