package contrail;

import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** A consumer that is the first thing its virtual machine starts, so that it starts slowly, and a message each 100 ms until it is told to end. */
final class Starts {

    private Starts() {
    }

    /** The consumer tells what it gets. */
    static void stay(String address, String prefix, boolean broadcasting) throws Exception {
        DefaultMQPushConsumer c = new DefaultMQPushConsumer(prefix + "g-starts");
        c.setNamesrvAddr(address);
        c.setMqClientApiTimeout(30_000);
        if (broadcasting) {
            Suite.broadcasting(c);
        }
        c.subscribe(prefix + "starts", "*");
        c.registerMessageListener((MessageListenerConcurrently) (msgs, ctx) -> {
            for (MessageExt m : msgs) {
                Chaos.print("C " + System.currentTimeMillis() + " 0 " + new String(m.getBody()) + " " + m.getBrokerName() + " " + m.getQueueId() + " "
                    + m.getQueueOffset());
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        c.start();
        Thread asked = Chaos.untilAsked();
        DefaultMQProducer p = new DefaultMQProducer(prefix + "p-starts");
        p.setNamesrvAddr(address);
        p.setInstanceName("producer");
        p.setMqClientApiTimeout(30_000);
        p.setSendMsgTimeout(30_000);
        p.start();
        for (int n = 0; asked.isAlive(); n++) {
            p.send(new Message(prefix + "starts", String.valueOf(n).getBytes()));
            Chaos.OUT.flush();
            Thread.sleep(100);
        }
        p.shutdown();
        c.shutdown();
        Chaos.OUT.flush();
    }
}
