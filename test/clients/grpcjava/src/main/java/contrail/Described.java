package contrail;

import java.time.Duration;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientConfigurationBuilder;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;

/** Connects a producer and two consumers of the topic orders, each with client properties, and stays connected. */
public final class Described {
    public static void main(String[] args) throws Exception {
        ClientServiceProvider provider = ClientServiceProvider.loadService();
        Map<String, FilterExpression> orders = Map.of("orders", FilterExpression.SUB_ALL);
        provider.newProducerBuilder().setClientConfiguration(config(args[0], "producer")).setTopics("orders").build();
        provider.newPushConsumerBuilder().setClientConfiguration(config(args[0], "push")).setConsumerGroup("push")
            .setSubscriptionExpressions(orders).setMessageListener(m -> ConsumeResult.SUCCESS).build();
        provider.newSimpleConsumerBuilder().setClientConfiguration(config(args[0], "simple")).setConsumerGroup("simple")
            .setSubscriptionExpressions(orders).setAwaitDuration(Duration.ofSeconds(5)).build();
        System.out.println("started");
        Thread.sleep(Long.MAX_VALUE);
    }

    private static ClientConfiguration config(String endpoint, String role) throws ReflectiveOperationException {
        ClientConfigurationBuilder builder = ClientConfiguration.newBuilder().setEndpoints(endpoint).setRequestTimeout(Duration.ofSeconds(20));
        // The method is new in 5.2.2, and this project is also compiled against earlier versions.
        builder.getClass().getMethod("setClientProperties", Map.class).invoke(builder, Map.of("app.role", role, "zone", "华东 1"));
        return builder.build();
    }
}
