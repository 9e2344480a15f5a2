CREATE TABLE items (id bigint AUTO_INCREMENT PRIMARY KEY, sku int NOT NULL UNIQUE, stock int);

-- In each Kafka partition, the records alternate between existing and new rows.
INSERT INTO items (sku, stock)
WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n < 199)
SELECT n, 0
FROM (SELECT 200 * high.n + low.n AS n FROM numbers AS high, numbers AS low) AS records
WHERE n < 20000 AND n % 4 < 2;

CREATE VIEW summary AS SELECT count(*) AS items, sum(crc32(concat(sku, ' ', stock))) AS hash FROM items;
