package billing;

/** The code in which the handler fails. */
final class Rates {
    static double of(String currency, String mark) {
        throw new IllegalStateException("no rate for " + currency + " " + mark);
    }

    static int parse(String mark) {
        try {
            return Integer.parseInt(mark);
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException("not an amount " + mark, e);
        }
    }
}
