package com.northwind.shop;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

@SpringBootApplication(scanBasePackages = {"com.northwind.shop", "io.nwcommons"})
public class ShopApplication {
    public static void main(String[] args) throws InterruptedException {
        SpringApplication.run(ShopApplication.class, "--rocketmq.name-server=" + args[0]);
        Thread.currentThread().join();
    }
}
