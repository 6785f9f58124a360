package com.northwind.shop.service;

import com.northwind.shop.model.Events.Order;
import com.northwind.shop.model.ShopErrors;
import io.nwcommons.audit.OperateLog;
import io.nwcommons.error.BizAssert;
import java.math.BigDecimal;
import java.util.Map;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
public class OrderService {
    private final JdbcTemplate jdbc;
    private final PricingService pricing;
    private final PaymentService payments;
    private final StockCache stockCache;

    public OrderService(JdbcTemplate jdbc, PricingService pricing, PaymentService payments, StockCache stockCache) {
        this.jdbc = jdbc;
        this.pricing = pricing;
        this.payments = payments;
        this.stockCache = stockCache;
    }

    @OperateLog("创建订单")
    @Transactional(rollbackFor = Exception.class)
    public void create(Order order) {
        BigDecimal total = pricing.total(order);
        validateCustomer(order, total);
        // The bug duplicate-order is that an order number that is already stored violates the unique constraint.
        // The bug unknown-store is that new stores are never copied to the store table, which violates the foreign key.
        jdbc.update("insert into shop_order (order_no, store_id, total) values (?, ?, ?)", order.orderNo(), order.storeId(), total);
        order.lines().forEach(line -> reserve(line.sku(), line.quantity()));
        payments.charge(order, total);
    }

    private void validateCustomer(Order order, BigDecimal total) {
        Map<String, Object> row = jdbc.queryForMap("select frozen, credit from customer where name = ?", order.customer());
        BigDecimal credit = (BigDecimal) row.get("credit");
        // The bug customer-frozen is that orders of frozen accounts are retried instead of canceled.
        BizAssert.isFalse((Boolean) row.get("frozen"), ShopErrors.CUSTOMER_FROZEN, order.customer());
        // The bug credit-exceeded is that large orders are never sent for manual approval.
        BizAssert.isTrue(total.compareTo(credit) <= 0, ShopErrors.CREDIT_EXCEEDED, order.customer(), total, order.currency(), credit);
    }

    private void reserve(String sku, int quantity) {
        int version = stockCache.version(sku);
        // The bug stale-stock-version is that the cached version can be outdated. The next attempt reloads it.
        if (jdbc.update("update product set reserved = reserved + ? where sku = ? and version = ?", quantity, sku, version) == 0) {
            stockCache.reload(sku);
            throw new OptimisticLockingFailureException("库存扣减失败，数据已被修改: sku=" + sku + ", version=" + version);
        }
    }
}
