CREATE TABLE guarded (id int PRIMARY KEY, balance int NOT NULL);
CREATE TABLE clamped (id int PRIMARY KEY, balance int NOT NULL);
CREATE TABLE products (id int PRIMARY KEY, stock int NOT NULL DEFAULT 0, status varchar(20));
INSERT INTO guarded VALUES (1, 50), (2, 50);
INSERT INTO clamped VALUES (1, 50), (2, 50);
INSERT INTO products VALUES (1, 50, 'new'), (2, 50, 'new');

CREATE TRIGGER guard_insert BEFORE INSERT ON guarded
    FOR EACH ROW IF NEW.balance < 0 THEN SIGNAL SQLSTATE '45000'; END IF;
CREATE TRIGGER guard_update BEFORE UPDATE ON guarded
    FOR EACH ROW IF NEW.balance < 0 THEN SIGNAL SQLSTATE '45000'; END IF;

CREATE TRIGGER clamp_insert BEFORE INSERT ON clamped
    FOR EACH ROW SET NEW.balance = greatest(NEW.balance, 0);
CREATE TRIGGER clamp_update BEFORE UPDATE ON clamped
    FOR EACH ROW SET NEW.balance = greatest(NEW.balance, 0);

CREATE TRIGGER status_insert BEFORE INSERT ON products
    FOR EACH ROW SET NEW.status = CASE WHEN NEW.stock = 0 THEN 'sold out' ELSE NEW.status END;
CREATE TRIGGER status_update BEFORE UPDATE ON products
    FOR EACH ROW SET NEW.status = CASE WHEN NEW.stock = 0 THEN 'sold out' ELSE NEW.status END;
