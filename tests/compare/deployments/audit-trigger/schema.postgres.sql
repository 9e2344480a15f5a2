CREATE TABLE accounts (id bigint PRIMARY KEY, balance bigint NOT NULL);
CREATE TABLE audit (action varchar(6), account bigint, old_balance bigint, new_balance bigint);
INSERT INTO accounts SELECT n, 0 FROM generate_series(1, 600) n;

CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO audit VALUES (TG_OP, coalesce(NEW.id, OLD.id), OLD.balance, NEW.balance);
    RETURN NULL;
END $$;
CREATE TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON accounts FOR EACH ROW EXECUTE FUNCTION audit();
