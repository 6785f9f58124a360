package com.northwind.shop.demo;

import io.nwcommons.json.JsonUtils;
import java.util.*;
import java.util.function.IntFunction;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.boot.*;
import org.springframework.stereotype.Component;

/** This runner sends six messages for each bug and 30 healthy messages in a fixed, shuffled order. */
@Component
public class Traffic implements ApplicationRunner {
    /** The evidence is text that the root cause of the bug contains. It is null for a healthy message. */
    record Scenario(String bug, String evidence, String topic, Map<String, Object> body) {}

    private static final List<String> NAMES = List.of("Anna Schmidt", "李娜", "Omar Haddad", "Mary Ann Lee", "王建国", "José García");
    private final List<Scenario> scenarios = new ArrayList<>();
    private final Random random = new Random(7);
    private final DefaultMQProducer producer;
    private final Ledger ledger;

    public Traffic(RocketMQTemplate template, Ledger ledger) {
        this.producer = template.getProducer();
        this.ledger = ledger;
    }

    private void plan() {
        bug("order-date-format", "DateTimeParseException", "orders", i -> Map.of("deliverOn", pick(i, "03/01/2027", "2027年1月5日", "7.1.2027", "Jan 9, 2027", "2027/01/11", "13-01-2027")));
        bug("order-unknown-field", "Unrecognized field", "orders", i -> Map.of(pick(i, "giftWrap", "utmSource", "appVersion", "referrer", "deviceId", "invoiceTitle"), "v" + i));
        bug("customer-frozen", "已被冻结", "orders", i -> Map.of("customer", pick(i, "张伟", "刘洋", "欧阳明月", "陈静", "Tom Baker", "赵磊")));
        bug("credit-exceeded", "credit limit", "orders", i -> Map.of("lines", lines("TEA-100", 400 + 137 * i)));
        bug("sku-not-found", "不存在或已下架", "orders", 0, 3, i -> Map.of("lines", lines(pick(i, "MUG-0917", "LAMP-XL-RED", "SKU88213"), 1)));
        bug("sku-not-found", "不存在或已下架", "refunds", 3, 6, i -> Map.of("sku", pick(i, "DESK-OAK", "PEN-42B", "SKU10077")));
        bug("duplicate-order", "UK_ORDER_NO", "orders", i -> Map.of("orderNo", "SO2026120" + (i + 1)));
        bug("unknown-store", "FK_ORDER_STORE", "orders", i -> Map.of("storeId", pick(i, "paris-01", "chengdu-03", "outlet", "lyon-02", "popup-7", "wuhan-11")));
        bug("stale-stock-version", "库存扣减失败", "orders", i -> Map.of("lines", lines(pick(i, "CUP-RED", "CUP-BLUE", "POT-2L", "TRAY-07", "SKU55120", "JAR-S"), 2)));
        bug("missing-tax-rate", "NullPointerException", "orders", i -> Map.of("country", pick(i, "CH", "NO", "BR", "JP", "AE", "NZ")));
        bug("promotion-number", "NumberFormatException", "orders", i -> Map.of("promotion", "percentOff", "promotionValue", pick(i, "15%", "8折", "20 percent", "5 %", "30pct", "12％")));
        bug("gateway-unavailable", "503", "orders", i -> Map.of("card", "amex-100" + i + "-08/29"));
        bug("card-expired", "has expired", "orders", i -> Map.of("card", "visa-420" + i + "-0" + (i + 1) + "/21"));
        bug("currency-unsupported", "不支持币种", "orders", i -> Map.of("currency", pick(i, "CHF", "THB", "BRL", "KRW", "NOK", "ZAR")));
        bug("no-depot", "No depot", "shipments", i -> Map.of("city", pick(i, "Lyon", "乌鲁木齐", "San Luis Obispo", "São Paulo", "拉萨", "Bad Homburg")));
        bug("carrier-rate-limit", "TooManyRequests", "shipments", i -> Map.of("carrier", "SF"));
        bug("carrier-bad-postcode", "UnprocessableEntity", "shipments", i -> Map.of("postcode", pick(i, "D-10115", "20 095", "DE10437", "200-120", "10 997", "CN 200040")));
        bug("installment-rounding", "ArithmeticException", "refunds", i -> Map.of("paid", "10.0" + (i % 2), "installments", pick(i, 3, 6, 7, 9, 12, 24)));
        bug("receipt-address", "invalid e-mail", "refunds", i -> Map.of("email", pick(i, "anna+shop", "li.na+vip", "omar+2027", "mary+x", "wjg+refund", "jose+es") + pick(i, "@example.com", "@example.net")));
        bug("title-without-brand", "StringIndexOutOfBounds", "search", i -> Map.of("title", pick(i, "Green tea", "龙井茶礼盒", "Cast iron teapot 2 L", "Mug", "竹制茶盘 大号", "Gift card")));
        bug("duplicate-facet", "Duplicate key", "search", i -> Map.of("attributes", List.of(
                Map.of("name", pick(i, "color", "产地", "size"), "value", pick(i, "red", "杭州", "XL", "navy blue", "云南", "42")),
                Map.of("name", pick(i, "color", "产地", "size"), "value", pick(i, "white", "福建", "M", "sand", "安徽", "44")))));
        bug("ok", null, "orders", 0, 12, i -> Map.of());
        List.of("shipments", "refunds", "search").forEach(topic -> bug("ok", null, topic, i -> Map.of()));
    }

    @Override
    public void run(ApplicationArguments args) throws Exception {
        plan();
        Collections.shuffle(scenarios, random);
        Thread.sleep(3000);
        Set<String> sent = new HashSet<>();
        for (Scenario scenario : scenarios) {
            String key = "evt-" + (7000 + sent.size());
            ledger.expect(key, scenario);
            Message message = new Message(scenario.topic(), "", key, JsonUtils.toBytes(scenario.body()));
            // Search messages share one queue so that they arrive in batches.
            int shard = scenario.topic().equals("search") ? 0 : sent.size();
            sent.add(producer.send(message, (queues, m, arg) -> queues.get(shard % queues.size()), null).getMsgId());
            Thread.sleep(120);
        }
        ledger.awaitAll(sent);
    }

    private void bug(String name, String evidence, String topic, IntFunction<Map<String, Object>> changes) {
        bug(name, evidence, topic, 0, 6, changes);
    }

    private void bug(String name, String evidence, String topic, int from, int to, IntFunction<Map<String, Object>> changes) {
        for (int i = from; i < to; i++) {
            Map<String, Object> body = new TreeMap<>(healthy(topic, i));
            body.putAll(changes.apply(i));
            scenarios.add(new Scenario(name, evidence, topic, body));
        }
    }

    // A third of the orders and shipments also cause a tolerated failure, whether or not they have a bug.
    private Map<String, Object> healthy(String topic, int i) {
        String orderNo = "SO2027" + (10_000_000 + random.nextInt(90_000_000));
        String name = NAMES.get(i % NAMES.size());
        return switch (topic) {
            case "orders" -> Map.of("orderNo", orderNo, "customer", name, "email", "user" + random.nextInt(999) + pick(i, "@example.com", "@example.org", "@example.net"),
                    "storeId", "web", "country", pick(i, "DE", "CN"), "currency", pick(i, "EUR", "CNY", "USD"), "card", "visa-4242-11/30",
                    "deliverOn", "2027-02-1" + i % 10, "lines", lines(pick(i, "TEA-100", "TEA-250"), 1 + i), "promotion", "none");
            case "shipments" -> Map.of("orderNo", orderNo, "recipient", name, "city", pick(i, "Berlin", "Hamburg", "上海"),
                    "postcode", "1011" + i, "carrier", pick(i, "DHL", "DHL", "Hermes", "DHL", "DHL", "YTO"));
            case "refunds" -> Map.of("refundId", UUID.randomUUID().toString(), "sku", "TEA-250", "paid", "2" + i + ".00",
                    "installments", 2, "customer", name, "email", "user" + i + "@example.com");
            default -> Map.of("sku", "SKU" + random.nextInt(99_999), "title", "Northwind: Tea no. " + i,
                    "attributes", List.of(Map.of("name", "weight", "value", (i + 1) * 50 + " g")));
        };
    }

    private static List<Object> lines(String sku, int quantity) { return List.of(Map.of("sku", sku, "quantity", quantity)); }

    private static Object pick(int i, Object... values) { return values[i % values.length]; }

    private static String pick(int i, String... values) { return values[i % values.length]; }
}
