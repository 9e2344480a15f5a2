CREATE TABLE orders (id int PRIMARY KEY, status varchar(20));
CREATE TABLE invoices (order_id int);

CREATE FUNCTION invoice() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN INSERT INTO invoices VALUES (NEW.id); RETURN NULL; END $$;
CREATE TRIGGER invoice AFTER UPDATE ON orders
    FOR EACH ROW WHEN (NEW.status = 'paid' AND OLD.status <> 'paid') EXECUTE FUNCTION invoice();
