package com.northwind.shop.model;

import java.math.BigDecimal;
import java.time.LocalDate;
import java.util.List;

/** These records are the bodies of the shop's messages. */
public final class Events {
    public record Line(String sku, int quantity) {}

    public record Order(String orderNo, String customer, String email, String storeId, String country, String currency,
            String card, LocalDate deliverOn, List<Line> lines, String promotion, String promotionValue) {}

    public record Shipment(String orderNo, String recipient, String city, String postcode, String carrier) {}

    public record Refund(String refundId, String sku, BigDecimal paid, int installments, String customer, String email) {}

    public record Attribute(String name, String value) {}

    public record Product(String sku, String title, List<Attribute> attributes) {}
}
