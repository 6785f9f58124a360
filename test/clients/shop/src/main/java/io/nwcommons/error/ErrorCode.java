package io.nwcommons.error;

/** An error code pairs a stable number with a message template. */
public interface ErrorCode {
    int code();

    String template();
}
