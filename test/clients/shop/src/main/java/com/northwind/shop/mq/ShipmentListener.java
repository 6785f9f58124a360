package com.northwind.shop.mq;

import com.northwind.shop.demo.Ledger;
import com.northwind.shop.model.Events.Shipment;
import com.northwind.shop.service.ShipmentService;
import io.nwcommons.json.JsonUtils;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.*;
import org.springframework.stereotype.Component;

@Component
@RocketMQMessageListener(topic = "shipments", consumerGroup = "shipments", consumeMode = ConsumeMode.ORDERLY,
        maxReconsumeTimes = 2, suspendCurrentQueueTimeMillis = 300, consumeThreadNumber = 4)
public class ShipmentListener extends AbstractListener {
    private final ShipmentService shipments;

    public ShipmentListener(ShipmentService shipments, Ledger ledger) {
        super("shipments", ledger);
        this.shipments = shipments;
    }

    @Override
    protected void handle(MessageExt message) {
        shipments.dispatch(JsonUtils.parse(message.getBody(), Shipment.class));
    }
}
