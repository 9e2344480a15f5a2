CREATE TABLE items (k int PRIMARY KEY, name varchar(20) NOT NULL, n int, updated_at timestamp(6) NULL);
INSERT INTO items (k, name)
WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n < 999)
SELECT n, 'old' FROM numbers;

CREATE TRIGGER touch BEFORE UPDATE ON items FOR EACH ROW SET NEW.updated_at = now(6);
