package io.nwcommons.error;

/** This exception reports that a request violates a business rule. */
public class BizException extends RuntimeException {
    private final int code;

    public BizException(ErrorCode error, Object... args) {
        super(String.format(error.template(), args));
        this.code = error.code();
    }

    public int getCode() { return code; }
}
