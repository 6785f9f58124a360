package com.northwind.shop.model;

import io.nwcommons.error.ErrorCode;

public enum ShopErrors implements ErrorCode {
    CUSTOMER_FROZEN(100201, "会员%s的账户已被冻结，无法下单"),
    CREDIT_EXCEEDED(100202, "Customer %s is over the credit limit: %s %s requested, %s available"),
    SKU_NOT_FOUND(100301, "商品 %s 不存在或已下架"),
    CARD_EXPIRED(100401, "The card of %s has expired (payment %s)"),
    CURRENCY_UNSUPPORTED(100402, "支付渠道不支持币种 %3$s，流水号 %2$s"),
    PAYMENT_DECLINED(100499, "The payment of %s was declined (payment %s)");

    private final int code;
    private final String template;

    ShopErrors(int code, String template) {
        this.code = code;
        this.template = template;
    }

    @Override public int code() { return code; }

    @Override public String template() { return template; }
}
