package com.northwind.shop.mq;

import com.northwind.shop.demo.Ledger;
import com.northwind.shop.model.Events.*;
import com.northwind.shop.service.*;
import io.nwcommons.json.JsonUtils;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;
import org.slf4j.*;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.*;

@Configuration
public class ConsumerConfig {
    private static final Logger log = LoggerFactory.getLogger(ConsumerConfig.class);

    @Value("${rocketmq.name-server}")
    private String nameServer;

    @Bean(initMethod = "start", destroyMethod = "shutdown")
    DefaultMQPushConsumer refundConsumer(RefundService refunds, Ledger ledger) throws MQClientException {
        DefaultMQPushConsumer consumer = consumer("refunds");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            MessageExt message = messages.get(0);
            try {
                refunds.refund(JsonUtils.parse(message.getBody(), Refund.class));
            } catch (Exception e) {
                log.error("退款消息处理失败 msgId={}", message.getMsgId(), e);
                ledger.failed("refunds", messages, message, e);
                context.setDelayLevelWhenNextConsume(1);
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
            ledger.succeeded("refunds", messages);
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        return consumer;
    }

    @Bean(initMethod = "start", destroyMethod = "shutdown")
    DefaultMQPushConsumer searchConsumer(SearchIndexer indexer, Ledger ledger) throws MQClientException {
        DefaultMQPushConsumer consumer = consumer("search");
        consumer.setConsumeMessageBatchMaxSize(4);
        // The pause between pulls lets batches fill up.
        consumer.setPullInterval(3000);
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            for (MessageExt message : messages) {
                try {
                    indexer.index(JsonUtils.parse(message.getBody(), Product.class));
                } catch (Exception e) {
                    log.error("Failed to index a batch of {} products", messages.size(), e);
                    ledger.failed("search", messages, message, e);
                    context.setDelayLevelWhenNextConsume(1);
                    return ConsumeConcurrentlyStatus.RECONSUME_LATER;
                }
            }
            ledger.succeeded("search", messages);
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        return consumer;
    }

    private DefaultMQPushConsumer consumer(String name) throws MQClientException {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(name);
        consumer.setNamesrvAddr(nameServer);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.setMaxReconsumeTimes(2);
        consumer.subscribe(name, "*");
        return consumer;
    }
}
