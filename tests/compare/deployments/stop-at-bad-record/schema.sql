CREATE TABLE payments (id bigint NOT NULL, amount decimal(10, 2));
