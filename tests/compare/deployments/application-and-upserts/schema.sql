CREATE TABLE items (id int AUTO_INCREMENT PRIMARY KEY, k int UNIQUE, n int, hits int DEFAULT 0);
INSERT INTO items (k, n)
WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n < 999)
SELECT n, 0 FROM numbers;

CREATE VIEW never_deleted AS SELECT k, n FROM items WHERE k % 10 <> 0;
