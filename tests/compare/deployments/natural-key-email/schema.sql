CREATE TABLE items (id bigint AUTO_INCREMENT PRIMARY KEY, email varchar(100) NOT NULL UNIQUE, stock int);

-- In each Kafka partition, the records alternate between existing and new rows.
INSERT INTO items (email, stock)
WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n < 199)
SELECT concat('user', n % 997, '.', n, '@example.com'), 0
FROM (SELECT 200 * high.n + low.n AS n FROM numbers AS high, numbers AS low) AS records
WHERE n < 20000 AND n % 4 < 2;

CREATE VIEW summary AS SELECT count(*) AS items, sum(crc32(concat(email, ' ', stock))) AS hash FROM items;
