package com.northwind.shop.service;

import com.northwind.shop.model.Events.*;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.springframework.stereotype.Service;

@Service
public class SearchIndexer {
    private record Document(String brand, Map<String, String> facets) {}

    private final Map<String, Document> documents = new ConcurrentHashMap<>();

    public void index(Product product) {
        // The bug title-without-brand is that not every title starts with a brand and a colon.
        String brand = product.title().substring(0, product.title().indexOf(':'));
        // The bug duplicate-facet is that an attribute with two values needs a merge function.
        Map<String, String> facets = product.attributes().stream().collect(Collectors.toMap(Attribute::name, Attribute::value));
        documents.put(product.sku(), new Document(brand, facets));
    }
}
