package com.northwind.shop.service;

import com.northwind.shop.model.ShopErrors;
import io.nwcommons.error.BizException;
import java.math.BigDecimal;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;

@Service
public class CatalogService {
    private final JdbcTemplate jdbc;

    public CatalogService(JdbcTemplate jdbc) { this.jdbc = jdbc; }

    public BigDecimal priceOf(String sku) {
        // The bug sku-not-found is that discontinued products are deleted while orders and refunds still refer to them.
        return jdbc.queryForList("select price from product where sku = ?", BigDecimal.class, sku).stream()
                .findFirst()
                .orElseThrow(() -> new BizException(ShopErrors.SKU_NOT_FOUND, sku));
    }
}
