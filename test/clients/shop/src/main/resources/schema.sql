create table store (id varchar(32) primary key);
create table customer (name varchar(64) primary key, frozen boolean, credit decimal(12, 2));
create table product (sku varchar(32) primary key, price decimal(12, 2), version int, reserved int default 0);
create table shop_order (id bigint auto_increment primary key, order_no varchar(32), store_id varchar(32), total decimal(12, 2),
  constraint uk_order_no unique (order_no), constraint fk_order_store foreign key (store_id) references store (id));
create table refund (id varchar(36) primary key, installment decimal(12, 2));
create table receipt (refund_id varchar(36), email varchar(128));

insert into store values ('web');
insert into customer values ('Anna Schmidt', false, 2000), ('李娜', false, 3000), ('Omar Haddad', false, 1500),
  ('Mary Ann Lee', false, 2500), ('王建国', false, 5000), ('José García', false, 1200),
  ('张伟', true, 900), ('刘洋', true, 900), ('欧阳明月', true, 900), ('陈静', true, 900), ('Tom Baker', true, 900), ('赵磊', true, 900);
insert into product (sku, price, version) values ('TEA-100', 12.50, 1), ('TEA-250', 28.00, 1), ('CUP-RED', 6.90, 2),
  ('CUP-BLUE', 6.90, 4), ('POT-2L', 39.00, 3), ('TRAY-07', 18.00, 7), ('SKU55120', 9.99, 2), ('JAR-S', 4.50, 5);
insert into shop_order (order_no, store_id, total) select 'SO2026120' || x, 'web', 25 from system_range(1, 6);
