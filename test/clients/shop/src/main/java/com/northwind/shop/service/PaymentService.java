package com.northwind.shop.service;

import com.northwind.shop.model.Events.Order;
import com.northwind.shop.model.ShopErrors;
import io.nwcommons.error.BizAssert;
import java.math.BigDecimal;
import java.util.*;
import org.slf4j.*;
import org.springframework.stereotype.Service;
import org.springframework.web.client.*;

@Service
public class PaymentService {
    private static final Logger log = LoggerFactory.getLogger(PaymentService.class);
    private static final Map<String, ShopErrors> DECLINES = Map.of("54", ShopErrors.CARD_EXPIRED, "57", ShopErrors.CURRENCY_UNSUPPORTED);
    private final RestTemplate partners;

    public PaymentService(RestTemplate partners) { this.partners = partners; }

    public void charge(Order order, BigDecimal total) {
        UUID paymentId = UUID.randomUUID();
        String result;
        try {
            // The bug gateway-unavailable is that a short outage of the gateway has no fallback. The third attempt succeeds.
            result = partners.postForObject("/pay/charges",
                    Map.of("orderNo", order.orderNo(), "card", order.card(), "currency", order.currency(), "amount", total), String.class);
        } catch (RestClientException e) {
            log.error("调用支付网关失败 orderNo={}", order.orderNo(), e);
            throw e;
        }
        if (!"00".equals(result)) {
            // The bug card-expired is that the customer is never asked for a new card.
            // The bug currency-unsupported is that the shop offers currencies that the gateway cannot settle.
            BizAssert.fail(DECLINES.getOrDefault(result, ShopErrors.PAYMENT_DECLINED), order.customer(), paymentId, order.currency());
        }
    }
}
