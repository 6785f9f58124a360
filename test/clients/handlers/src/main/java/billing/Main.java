package billing;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;

/** Usage: Main remoting|grpc|spring ADDRESS TOPIC GROUP[,GROUP]. It prints "ready", and runs until its input ends. */
public final class Main {
    private static final int RETRIES = 2;

    public static void main(String[] args) throws Exception {
        Handler.createTables();
        for (String group : args[3].split(",")) {
            switch (args[0]) {
                case "remoting" -> remoting(args[1], args[2], group);
                case "grpc" -> grpc(args[1], args[2], group);
                default -> SpringApplication.run(Application.class, "--rocketmq.name-server=" + args[1], "--topic=" + args[2],
                    "--group=" + group, "--spring.main.banner-mode=off");
            }
        }
        System.out.println("ready");
        System.in.readAllBytes();
        System.exit(0);
    }

    private static boolean handle(String group, MessageExt m) {
        return Handler.handle(group, m.getMsgId(), m.getReconsumeTimes() + 1, new String(m.getBody(), StandardCharsets.UTF_8));
    }

    private static void remoting(String address, String topic, String group) throws Exception {
        DefaultMQPushConsumer c = new DefaultMQPushConsumer(group);
        c.setNamesrvAddr(address);
        c.setMqClientApiTimeout(30_000); // on a busy machine, the agent delays the first call
        c.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        c.setMaxReconsumeTimes(RETRIES);
        c.subscribe(topic, "*");
        c.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            context.setDelayLevelWhenNextConsume(1);
            return handle(group, messages.get(0)) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER;
        });
        c.start();
    }

    private static void grpc(String address, String topic, String group) throws Exception {
        ClientServiceProvider.loadService().newPushConsumerBuilder()
            .setClientConfiguration(ClientConfiguration.newBuilder().setEndpoints(address).enableSsl(false)
                .setRequestTimeout(Duration.ofSeconds(30)).build()) // on a busy machine, the agent delays the first call
            .setConsumerGroup(group).setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
            .setMessageListener(m -> Handler.handle(group, m.getMessageId().toString(), m.getDeliveryAttempt(),
                StandardCharsets.UTF_8.decode(m.getBody()).toString()) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE)
            .build();
    }

    /** A Spring Boot application with one listener. */
    @EnableAutoConfiguration
    @Import(Listener.class)
    public static class Application {
    }

    /** A listener of Spring's starter asks for a retry by throwing, and the starter logs the exception. */
    @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}", maxReconsumeTimes = RETRIES, delayLevelWhenNextConsume = 1)
    public static class Listener implements RocketMQListener<MessageExt> {
        @org.springframework.beans.factory.annotation.Value("${group}")
        private String group;

        @Override
        public void onMessage(MessageExt m) {
            if (!handle(group, m)) {
                throw new RuntimeException("retry at_" + group + "_" + (m.getReconsumeTimes() + 1));
            }
        }
    }
}
