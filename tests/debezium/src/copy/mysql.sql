-- The tables of source.sql for MySQL.
CREATE TABLE customer (
    id integer AUTO_INCREMENT PRIMARY KEY,
    email varchar(100) NOT NULL UNIQUE,
    tier enum('basic', 'gold') DEFAULT 'basic',
    referrer integer,
    last_purchase integer,
    updated datetime(6) NOT NULL DEFAULT now(6) ON UPDATE now(6),
    FOREIGN KEY (referrer) REFERENCES customer (id) ON UPDATE CASCADE ON DELETE SET NULL
);
CREATE TABLE purchase (
    id integer AUTO_INCREMENT PRIMARY KEY,
    customer integer NOT NULL,
    shipped datetime(6) DEFAULT now(6),
    terms text,
    FOREIGN KEY (customer) REFERENCES customer (id) ON UPDATE CASCADE ON DELETE CASCADE
);
ALTER TABLE customer ADD FOREIGN KEY (last_purchase) REFERENCES purchase (id) ON DELETE SET NULL;
CREATE TABLE payment (
    id integer AUTO_INCREMENT,
    year integer,
    purchase integer NOT NULL,
    amount decimal(10, 2) NOT NULL,
    PRIMARY KEY (id, year),
    FOREIGN KEY (purchase) REFERENCES purchase (id) ON DELETE CASCADE
);
CREATE TABLE basket (
    id integer AUTO_INCREMENT PRIMARY KEY,
    customer integer,
    FOREIGN KEY (customer) REFERENCES customer (id) ON UPDATE CASCADE ON DELETE CASCADE
);
CREATE TABLE audit (id integer AUTO_INCREMENT PRIMARY KEY, action text NOT NULL);
CREATE TABLE mark (id integer AUTO_INCREMENT PRIMARY KEY);
CREATE TRIGGER audit AFTER INSERT ON payment FOR EACH ROW INSERT INTO audit (action) VALUES ('INSERT');
CREATE TABLE payment_method (id integer PRIMARY KEY, fee integer, double_fee integer, terms mediumtext);
CREATE TABLE voucher (id integer PRIMARY KEY, euros integer, cents integer AS (euros * 100));
CREATE TABLE debezium_signal (id varchar(64) PRIMARY KEY, type varchar(32), data text);
