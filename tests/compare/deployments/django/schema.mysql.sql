CREATE TABLE shop_customer (id bigint AUTO_INCREMENT PRIMARY KEY, name varchar(150) NOT NULL);
INSERT INTO shop_customer VALUES (10, 'first'), (11, 'second'), (12, 'third');

CREATE TABLE shop_order (
    id bigint AUTO_INCREMENT PRIMARY KEY,
    customer_id bigint NOT NULL,
    quantity integer NOT NULL CHECK (quantity >= 0),
    total numeric(10, 2) NOT NULL,
    status varchar(8) NOT NULL,
    placed datetime(6) NOT NULL,
    FOREIGN KEY (customer_id) REFERENCES shop_customer (id)
);
CREATE INDEX shop_order_customer_id ON shop_order (customer_id);
