package com.northwind.shop.service;

import com.northwind.shop.model.Events.Shipment;
import java.util.*;
import org.slf4j.*;
import org.springframework.stereotype.Service;
import org.springframework.web.client.*;

@Service
public class ShipmentService {
    private static final Logger log = LoggerFactory.getLogger(ShipmentService.class);
    private static final Map<String, String> DEPOTS = Map.of("Berlin", "BER1", "Hamburg", "HAM1", "上海", "SHA2");
    private final RestTemplate partners;

    public ShipmentService(RestTemplate partners) { this.partners = partners; }

    public void dispatch(Shipment shipment) {
        String carrier = shipment.carrier();
        try {
            carrier = Carrier.valueOf(carrier).name();
        } catch (IllegalArgumentException e) {
            log.warn("Unknown carrier {} for order {}, using DHL", carrier, shipment.orderNo(), e);
            carrier = Carrier.DHL.name();
        }
        String depot = DEPOTS.get(shipment.city());
        if (depot == null) {
            // The bug no-depot is that there is no default depot for other cities.
            throw new IllegalStateException("No depot delivers to " + shipment.recipient() + " in " + shipment.city());
        }
        buyLabel(shipment, carrier, depot);
    }

    private void buyLabel(Shipment shipment, String carrier, String depot) {
        try {
            // The bug carrier-rate-limit is that calls are not throttled, which causes status 429. The second attempt succeeds.
            // The bug carrier-bad-postcode is that postcodes are not normalized, which causes status 422.
            partners.postForObject("/carrier/labels/{orderNo}",
                    Map.of("carrier", carrier, "depot", depot, "postcode", shipment.postcode()), String.class, shipment.orderNo());
        } catch (RestClientException e) {
            throw new ShippingException("Cannot buy a label for order " + shipment.orderNo(), e);
        }
    }

    enum Carrier { DHL, SF }

    static class ShippingException extends RuntimeException {
        ShippingException(String message, Throwable cause) { super(message, cause); }
    }
}
