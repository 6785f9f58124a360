package io.nwcommons.audit;

import java.lang.annotation.*;

/** This annotation records the outcome of a method in the operation log. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface OperateLog {
    String value();
}
