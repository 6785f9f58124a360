package com.northwind.shop.mq;

import com.northwind.shop.demo.Ledger;
import java.util.List;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.core.*;

/** This base class records each call in the ledger and leaves exceptions to the listener container. */
public abstract class AbstractListener implements RocketMQListener<MessageExt>, RocketMQPushConsumerLifecycleListener {
    private final String group;
    private final Ledger ledger;

    protected AbstractListener(String group, Ledger ledger) {
        this.group = group;
        this.ledger = ledger;
    }

    protected abstract void handle(MessageExt message);

    @Override
    public void onMessage(MessageExt message) {
        try {
            handle(message);
        } catch (RuntimeException e) {
            ledger.failed(group, List.of(message), message, e);
            throw e;
        }
        ledger.succeeded(group, List.of(message));
    }

    @Override
    public void prepareStart(DefaultMQPushConsumer consumer) {
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    }
}
