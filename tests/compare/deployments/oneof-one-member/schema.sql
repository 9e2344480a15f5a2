CREATE TABLE payments (id bigint PRIMARY KEY, amount decimal(10, 2));
