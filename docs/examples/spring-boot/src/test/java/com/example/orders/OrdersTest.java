package com.example.orders;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

/** Run with {@code contrail dev --fast --strict -- mvn test}. */
@SpringBootTest
class OrdersTest {
    static final HttpClient HTTP = HttpClient.newHttpClient();

    @Autowired
    Orders orders;

    @Test
    void aPaidOrderOutlastsItsTimeout() throws Exception {
        // With --fast, the timeout is due after 1.8 s. On a busy machine it would overtake the payment.
        post("/groups/timeouts/pause", "{\"reason\": \"the payment comes first\"}");
        try {
            orders.place("order-1");
            orders.pay("order-1", "EUR");
            await("order-1", "billing", "consumed");
        } finally {
            post("/groups/timeouts/resume", "{}");
        }
        await("order-1", "timeouts", "consumed");
        assertEquals(Orders.State.PAID, orders.stateOf("order-1"));
    }

    @Test
    void anUnpaidOrderIsCanceledAfterThirtyMinutes() throws Exception {
        orders.place("order-2");
        await("order-2", "timeouts", "consumed");
        assertEquals(Orders.State.CANCELED, orders.stateOf("order-2"));
    }

    @Test
    void aPaymentInAnUnknownCurrencyBecomesADeadLetter() throws Exception {
        orders.pay("order-3", "CHF");
        await("order-3", "billing", "dead-letter&expected=1"); // any other dead letter fails a run with --strict
    }

    /** Returns once a consumer group has finished the messages of a key. Any other end fails the test with its explanation. */
    static void await(String key, String group, String outcome) throws Exception {
        send(request("/keys/" + key + "/wait?group=" + group + "&for=" + outcome));
    }

    static void post(String path, String json) throws Exception {
        send(request(path).header("Content-Type", "application/json").POST(HttpRequest.BodyPublishers.ofString(json)));
    }

    static HttpRequest.Builder request(String path) {
        String server = Objects.requireNonNull(System.getenv("CONTRAIL_SERVER"), "run the tests with contrail dev");
        return HttpRequest.newBuilder(URI.create(server + "/api/v1" + path));
    }

    static void send(HttpRequest.Builder request) throws Exception {
        HttpResponse<String> response = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertEquals(200, response.statusCode(), response.body());
    }
}
