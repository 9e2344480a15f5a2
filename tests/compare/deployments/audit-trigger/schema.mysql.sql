CREATE TABLE accounts (id bigint PRIMARY KEY, balance bigint NOT NULL);
CREATE TABLE audit (action varchar(6), account bigint, old_balance bigint, new_balance bigint);
INSERT INTO accounts
WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 600) SELECT n, 0 FROM numbers;

CREATE TRIGGER audit_insert AFTER INSERT ON accounts
    FOR EACH ROW INSERT INTO audit VALUES ('INSERT', NEW.id, NULL, NEW.balance);
CREATE TRIGGER audit_update AFTER UPDATE ON accounts
    FOR EACH ROW INSERT INTO audit VALUES ('UPDATE', NEW.id, OLD.balance, NEW.balance);
CREATE TRIGGER audit_delete AFTER DELETE ON accounts
    FOR EACH ROW INSERT INTO audit VALUES ('DELETE', OLD.id, OLD.balance, NULL);
