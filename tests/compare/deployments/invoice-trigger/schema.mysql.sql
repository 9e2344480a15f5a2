CREATE TABLE orders (id int PRIMARY KEY, status varchar(20));
CREATE TABLE invoices (order_id int);

CREATE TRIGGER invoice AFTER UPDATE ON orders
    FOR EACH ROW IF NEW.status = 'paid' AND OLD.status <> 'paid' THEN INSERT INTO invoices VALUES (NEW.id); END IF;
