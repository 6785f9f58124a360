package com.northwind.shop.service;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;

@Component
public class StockCache {
    private final Map<String, Integer> versions = new ConcurrentHashMap<>();
    private final JdbcTemplate jdbc;

    public StockCache(JdbcTemplate jdbc) { this.jdbc = jdbc; }

    public int version(String sku) { return versions.getOrDefault(sku, 1); }

    public void reload(String sku) {
        versions.put(sku, jdbc.queryForObject("select version from product where sku = ?", Integer.class, sku));
    }
}
