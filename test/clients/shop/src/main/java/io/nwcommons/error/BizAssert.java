package io.nwcommons.error;

/** These checks throw a BizException when a business rule does not hold. */
public final class BizAssert {
    public static void isTrue(boolean condition, ErrorCode error, Object... args) {
        if (!condition) {
            fail(error, args);
        }
    }

    public static void isFalse(boolean condition, ErrorCode error, Object... args) {
        isTrue(!condition, error, args);
    }

    public static void fail(ErrorCode error, Object... args) {
        throw new BizException(error, args);
    }
}
