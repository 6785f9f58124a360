package com.northwind.shop.demo;

import java.util.*;
import org.apache.rocketmq.common.message.MessageExt;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.stereotype.Component;

/** The ledger prints the outcome of every handler call for every message. */
@Component
public class Ledger {
    private final Map<String, Traffic.Scenario> scenarios = new HashMap<>();
    private final Map<String, Integer> attempts = new HashMap<>();
    private final Set<String> done = new HashSet<>();

    synchronized void expect(String key, Traffic.Scenario scenario) { scenarios.put(key, scenario); }

    public void succeeded(String group, List<MessageExt> messages) { print(group, messages, "ok"); }

    /** This method names the culprit's bug only if the root cause confirms it, and prints UNEXPECTED otherwise. */
    public synchronized void failed(String group, List<MessageExt> messages, MessageExt culprit, Exception e) {
        Traffic.Scenario scenario = scenarios.get(culprit.getKeys());
        boolean confirmed = scenario != null && scenario.evidence() != null
                && NestedExceptionUtils.getMostSpecificCause(e).toString().contains(scenario.evidence());
        print(group, messages, confirmed ? scenario.bug() : "UNEXPECTED");
    }

    private synchronized void print(String group, List<MessageExt> messages, String outcome) {
        for (MessageExt message : messages) {
            int attempt = attempts.merge(message.getMsgId(), 1, Integer::sum);
            System.out.println("CALL " + group + " " + message.getMsgId() + " " + attempt + " " + outcome);
            if (outcome.equals("ok") || attempt == 3) {
                done.add(message.getMsgId());
            }
        }
        notifyAll();
    }

    synchronized void awaitAll(Set<String> messageIds) throws InterruptedException {
        while (!done.containsAll(messageIds)) {
            wait();
        }
        System.out.println("finished");
    }
}
