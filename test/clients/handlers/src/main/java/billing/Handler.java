package billing;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles a message in the way that its body names. It knows nothing of OpenTelemetry.
 *
 * <p>Each call prints "H GROUP ID ATTEMPT WAY", and each error contains "at_GROUP_ATTEMPT", so that a test can tell where it belongs.
 */
public final class Handler {
    private static final Logger LOG = LoggerFactory.getLogger(Handler.class);

    /** Returns whether the message is to be acknowledged. */
    static boolean handle(String group, String id, int attempt, String way) {
        String mark = "at_" + group + "_" + attempt;
        way = way.equals("flaky") && attempt > 1 ? "fine" : way;
        System.out.println("H " + group + " " + id + " " + attempt + " " + way);
        switch (way) {
            case "logs":
                try {
                    Rates.of("CHF", mark);
                } catch (IllegalStateException e) {
                    LOG.error("cannot invoice", e);
                }
                return false;
            case "wraps":
                try {
                    Rates.parse(mark);
                } catch (IllegalArgumentException e) {
                    LOG.warn("bad amount", e);
                }
                return false;
            case "swallows":
                execute("INSERT INTO invoices (" + mark + ") VALUES (1)");
                return true;
            case "throws":
                throw new UnsupportedOperationException("no refunds " + mark);
            case "flaky":
                LOG.error("the tax service is busy {}", mark);
                return false;
            case "slow":
                execute("CALL pause(300)");
                return true;
            default:
                execute("SELECT 1");
                return true;
        }
    }

    static void createTables() {
        execute("CREATE TABLE invoices (id INT); CREATE ALIAS pause FOR 'java.lang.Thread.sleep(long)'");
    }

    private static void execute(String sql) {
        try (Connection c = DriverManager.getConnection("jdbc:h2:mem:shop;DB_CLOSE_DELAY=-1"); Statement s = c.createStatement()) {
            s.execute(sql);
        } catch (SQLException swallowed) {
            // Only the agent sees it.
        }
    }
}
