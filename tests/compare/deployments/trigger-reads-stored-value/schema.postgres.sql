CREATE TABLE guarded (id int PRIMARY KEY, balance int NOT NULL);
CREATE TABLE clamped (id int PRIMARY KEY, balance int NOT NULL);
CREATE TABLE products (id int PRIMARY KEY, stock int NOT NULL DEFAULT 0, status varchar(20));
INSERT INTO guarded VALUES (1, 50), (2, 50);
INSERT INTO clamped VALUES (1, 50), (2, 50);
INSERT INTO products VALUES (1, 50, 'new'), (2, 50, 'new');

CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.balance < 0 THEN RAISE check_violation; END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER guard BEFORE INSERT OR UPDATE ON guarded FOR EACH ROW EXECUTE FUNCTION guard();

CREATE FUNCTION clamp() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.balance := greatest(NEW.balance, 0);
    RETURN NEW;
END $$;
CREATE TRIGGER clamp BEFORE INSERT OR UPDATE ON clamped FOR EACH ROW EXECUTE FUNCTION clamp();

CREATE FUNCTION set_status() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.status := CASE WHEN NEW.stock = 0 THEN 'sold out' ELSE NEW.status END;
    RETURN NEW;
END $$;
CREATE TRIGGER set_status BEFORE INSERT OR UPDATE ON products FOR EACH ROW EXECUTE FUNCTION set_status();
