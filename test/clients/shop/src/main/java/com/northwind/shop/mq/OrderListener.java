package com.northwind.shop.mq;

import com.northwind.shop.demo.Ledger;
import com.northwind.shop.model.Events.Order;
import com.northwind.shop.service.OrderService;
import io.nwcommons.json.JsonUtils;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.springframework.stereotype.Component;

@Component
@RocketMQMessageListener(topic = "orders", consumerGroup = "orders", maxReconsumeTimes = 2, delayLevelWhenNextConsume = 1,
        consumeThreadNumber = 4)
public class OrderListener extends AbstractListener {
    private final OrderService orders;

    public OrderListener(OrderService orders, Ledger ledger) {
        super("orders", ledger);
        this.orders = orders;
    }

    @Override
    protected void handle(MessageExt message) {
        // The bug order-date-format is that some clients send dates that are not in ISO format.
        // The bug order-unknown-field is that the parser rejects fields that newer clients add.
        orders.create(JsonUtils.parse(message.getBody(), Order.class));
    }
}
