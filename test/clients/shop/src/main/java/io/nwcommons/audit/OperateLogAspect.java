package io.nwcommons.audit;

import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.*;
import org.slf4j.*;
import org.springframework.stereotype.Component;

@Aspect
@Component
public class OperateLogAspect {
    private static final Logger log = LoggerFactory.getLogger(OperateLogAspect.class);

    @Around("@annotation(operation)")
    public Object around(ProceedingJoinPoint call, OperateLog operation) throws Throwable {
        long start = System.currentTimeMillis();
        try {
            return call.proceed();
        } catch (Exception e) {
            log.error("[{}] 操作失败，耗时 {} ms：{}", operation.value(), System.currentTimeMillis() - start, e.getMessage());
            throw e;
        }
    }
}
