package com.northwind.shop.service;

import com.northwind.shop.model.Events.Order;
import java.math.*;
import java.util.Map;
import java.util.concurrent.*;
import org.slf4j.*;
import org.springframework.stereotype.Service;
import org.springframework.web.client.*;

@Service
public class PricingService {
    private static final Logger log = LoggerFactory.getLogger(PricingService.class);
    private static final Map<String, BigDecimal> TAX_RATES = Map.of("CN", new BigDecimal("0.13"), "DE", new BigDecimal("0.19"));
    private final ExecutorService executor = Executors.newFixedThreadPool(2);
    private final CatalogService catalog;
    private final RestTemplate partners;

    public PricingService(CatalogService catalog, RestTemplate partners) {
        this.catalog = catalog;
        this.partners = partners;
    }

    public BigDecimal total(Order order) {
        BigDecimal gross = order.lines().stream()
                .map(line -> catalog.priceOf(line.sku()).multiply(BigDecimal.valueOf(line.quantity())))
                .reduce(BigDecimal.ZERO, BigDecimal::add);
        BigDecimal net = applyPromotion(order, gross.subtract(loyaltyDiscount(order)));
        CompletableFuture<BigDecimal> tax = CompletableFuture.supplyAsync(() -> tax(order.country(), net), executor);
        return net.add(tax.join()).setScale(2, RoundingMode.HALF_UP);
    }

    // The loyalty service is optional, so an order continues without a discount if the call fails.
    private BigDecimal loyaltyDiscount(Order order) {
        try {
            return new BigDecimal(partners.postForObject("/loyalty/discount", Map.of("email", order.email()), String.class));
        } catch (RestClientException e) {
            log.warn("Loyalty lookup failed for {}, continuing without a discount", order.email(), e);
            return BigDecimal.ZERO;
        }
    }

    private BigDecimal tax(String country, BigDecimal net) {
        BigDecimal rate = TAX_RATES.get(country);
        // The bug missing-tax-rate is that the rate is null for a country that is not in the table.
        return rate.multiply(net);
    }

    private BigDecimal applyPromotion(Order order, BigDecimal amount) {
        try {
            return (BigDecimal) Promotions.class.getMethod(order.promotion(), BigDecimal.class, String.class)
                    .invoke(null, amount, order.promotionValue());
        } catch (ReflectiveOperationException e) {
            throw new RuntimeException("促销计算异常，订单号：" + order.orderNo(), e);
        }
    }

    /** An order selects one of these rules by its method name. */
    public static class Promotions {
        public static BigDecimal none(BigDecimal amount, String value) { return amount; }

        public static BigDecimal percentOff(BigDecimal amount, String value) {
            // The bug promotion-number is that campaigns may write a unit after the percentage.
            return amount.multiply(BigDecimal.valueOf(100 - Integer.parseInt(value), 2));
        }
    }
}
