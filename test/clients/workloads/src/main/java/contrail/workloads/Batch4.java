package contrail.workloads;

import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.constant.PermName;

/** Outages that release 0.4.0 described wrongly or did not notify of. Unlike the other batches, it was not written blind. */
final class Batch4 extends Batch {
    @Override
    void define() {
        incident("hangs-twice", "Handlers hang for 4 min, recover, and hang again.", s -> {
            s.group("sms").on(s.topic("texts", 4)).push(m -> s.awaitRecovery() && work(40));
            s.producer("texts").every(1);
            s.outages(240, 200);
        });
        incident("database-down", "Every handler asks for a retry.", s -> {
            s.group("billing").on(s.topic("orders", 4)).push(m -> work(40) && !s.broken());
            s.producer("orders").every(1);
            s.outages();
        });
        incident("tag-changed", "The producer renames the tag that the group wants, which is half of the topic.", s -> {
            s.group("shipping").on(s.topic("payments", 4), "PAID").push(m -> work(40));
            s.producer("payments").every(2, m -> m.tag(chance(.5) ? "OPEN" : s.broken() ? "SETTLED" : "PAID").send());
            s.outages();
        });
        incident("read-only", "The topic loses its write permission, and every send fails.", s -> {
            s.group("archiver").on(s.topic("documents", 4)).push(m -> work(40));
            s.producer("documents").every(1);
            s.outages(() -> makeReadOnly("documents", 4), () -> { });
        });
        incident("leases-expire", "The only consumer takes leases of 150 s, acknowledges none and exits.", s -> {
            Pod pod = s.group("encoder").on(s.topic("videos", 4)).simple(c -> {
                for (Delivery job : c.receive(16, 150)) {
                    if (!s.broken() && c.handle(job, m -> work(40))) {
                        c.ack(job);
                    }
                }
            });
            s.producer("videos").every(1);
            s.then(() -> {
                s.stopped();
                sleep(20);
                pod.stop();
            });
        });
        incident("one-currency", "A fifth of the invoices have a currency that is dead-lettered.", s -> {
            s.group("invoicing").on(s.topic("invoices", 4)).push(m -> m.marked("CHF") ? m.giveUp() : work(40));
            s.producer("invoices").every(1, m -> m.mark(s.begun() && chance(.2) ? "CHF" : "EUR").send());
        });
        healthy("new-tag", "The producer adds a frequent tag that the group does not want.", s -> {
            s.group("loyalty").on(s.topic("visits", 4), "BOUGHT").push(m -> work(40));
            s.producer("visits").every(.5, m -> m.tag("BOUGHT").send());
            s.producer("visits").every(() -> s.begun() ? 2 : 0, m -> m.tag("LOOKED").send());
        });
    }

    /** Sends the request of mqadmin updateTopicPerm. */
    @SuppressWarnings("deprecation")
    private static void makeReadOnly(String topic, int queues) throws Exception {
        var admin = new DefaultMQProducer("operator");
        admin.setNamesrvAddr(System.getProperty("nameServer"));
        admin.start();
        admin.getDefaultMQProducerImpl().getMqClientFactory().getMQClientAPIImpl()
            .createTopic(Main.BROKER, "TBW102", new TopicConfig(topic, queues, queues, PermName.PERM_READ), 15_000);
        admin.shutdown();
    }
}
