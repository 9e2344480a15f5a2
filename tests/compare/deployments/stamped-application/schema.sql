CREATE TABLE items (
    id int AUTO_INCREMENT PRIMARY KEY,
    k int NOT NULL UNIQUE,
    n int,
    note varchar(20),
    hits int DEFAULT 0,
    updated_at timestamp(6) NULL
);
INSERT INTO items (k, n)
WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n < 999)
SELECT 999 - n, 0 FROM numbers;

CREATE TRIGGER created BEFORE INSERT ON items FOR EACH ROW SET NEW.updated_at = now(6);
CREATE TRIGGER touch BEFORE UPDATE ON items FOR EACH ROW SET NEW.updated_at = now(6);
