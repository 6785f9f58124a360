package contrail;

import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Tests a consumer that starts slowly, because it is the first client in its JVM. A producer then sends a message every
 * 100 ms until the program reads from standard input.
 */
final class Starts {

    private Starts() {
    }

    /** Runs the consumer and the producer, and prints each consumed message in the format of Chaos. */
    static void run(String address, String prefix, boolean broadcasting) throws Exception {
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
        Thread stdinWatcher = Chaos.watchStdin();
        DefaultMQProducer p = new DefaultMQProducer(prefix + "p-starts");
        p.setNamesrvAddr(address);
        p.setInstanceName("producer");
        p.setMqClientApiTimeout(30_000);
        p.setSendMsgTimeout(30_000);
        p.start();
        for (int n = 0; stdinWatcher.isAlive(); n++) {
            p.send(new Message(prefix + "starts", String.valueOf(n).getBytes()));
            Chaos.OUT.flush();
            Thread.sleep(100);
        }
        p.shutdown();
        c.shutdown();
        Chaos.OUT.flush();
    }
}
