package com.northwind.shop.demo;

import com.sun.net.httpserver.*;
import io.nwcommons.json.JsonUtils;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.springframework.boot.web.client.RestTemplateBuilder;
import org.springframework.context.annotation.*;
import org.springframework.web.client.RestTemplate;

/** This loopback server stands in for the loyalty service, the payment gateway and the carrier. */
@Configuration
public class PartnerStub {
    private record Reply(int status, String body) {}

    private final Map<Object, Integer> calls = new HashMap<>();

    @Bean
    RestTemplate partners(RestTemplateBuilder builder) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            Reply reply = reply(exchange.getRequestURI().getPath(), JsonUtils.parse(exchange.getRequestBody().readAllBytes(), Map.class));
            byte[] body = reply.body().getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(reply.status(), body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
        return builder.rootUri("http://127.0.0.1:" + server.getAddress().getPort()).build();
    }

    private Reply reply(String path, Map<?, ?> request) {
        String id = "\"requestId\":\"" + UUID.randomUUID() + "\"";
        if (path.startsWith("/loyalty")) {
            boolean legacy = request.get("email").toString().endsWith(".org");
            return legacy ? new Reply(500, "{\"error\":\"legacy account store is offline\"," + id + "}") : new Reply(200, "1.00");
        }
        if (path.startsWith("/pay")) {
            String card = request.get("card").toString();
            if (card.startsWith("amex") && calls.merge(request.get("orderNo"), 1, Integer::sum) <= 2) {
                return new Reply(503, "{\"error\":\"acquirer is busy\"," + id + "}");
            }
            return new Reply(200, card.endsWith("/21") ? "54" : Set.of("CNY", "EUR", "USD").contains(request.get("currency")) ? "00" : "57");
        }
        if (request.get("carrier").equals("SF") && calls.merge(path, 1, Integer::sum) == 1) {
            return new Reply(429, "{\"error\":\"too many requests\"," + id + "}");
        }
        if (!request.get("postcode").toString().matches("\\d+")) {
            return new Reply(422, "{\n  \"error\": \"postcode " + request.get("postcode") + " is not valid\",\n  " + id + "\n}");
        }
        return new Reply(200, "{" + id + "}");
    }
}
