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
    @Autowired
    Orders orders;

    @Test
    void aPaidOrderOutlastsItsTimeout() throws Exception {
        orders.place("order-1");
        orders.pay("order-1", "EUR");
        await("order-1", "billing", "consumed");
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
        String server = Objects.requireNonNull(System.getenv("CONTRAIL_SERVER"), "run the tests with contrail dev");
        URI url = URI.create(server + "/api/v1/keys/" + key + "/wait?group=" + group + "&for=" + outcome);
        HttpResponse<String> response =
                HttpClient.newHttpClient().send(HttpRequest.newBuilder(url).build(), HttpResponse.BodyHandlers.ofString());
        assertEquals(200, response.statusCode(), response.body());
    }
}
