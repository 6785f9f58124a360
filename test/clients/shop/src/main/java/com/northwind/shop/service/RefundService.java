package com.northwind.shop.service;

import com.northwind.shop.model.Events.Refund;
import io.nwcommons.audit.OperateLog;
import java.math.BigDecimal;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.util.Assert;

@Service
public class RefundService {
    private final JdbcTemplate jdbc;
    private final CatalogService catalog;

    public RefundService(JdbcTemplate jdbc, CatalogService catalog) {
        this.jdbc = jdbc;
        this.catalog = catalog;
    }

    @OperateLog("退款")
    @Transactional
    public void refund(Refund refund) {
        BigDecimal amount = refund.paid().min(catalog.priceOf(refund.sku()));
        // The bug installment-rounding is that the division has no rounding mode.
        BigDecimal part = amount.divide(BigDecimal.valueOf(refund.installments()));
        jdbc.update("insert into refund values (?, ?)", refund.refundId(), part);
        queueReceipt(refund);
    }

    private void queueReceipt(Refund refund) {
        // The bug receipt-address is that the pattern rejects valid addresses that contain a plus sign.
        Assert.isTrue(refund.email().matches("[\\w.]+@[\\w.]+"), () -> "Cannot send the refund receipt:\n  customer: "
                + refund.customer() + "\n  address: " + refund.email() + "\n  reason: invalid e-mail address");
        jdbc.update("insert into receipt values (?, ?)", refund.refundId(), refund.email());
    }
}
