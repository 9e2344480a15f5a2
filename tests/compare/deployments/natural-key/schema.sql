CREATE TABLE products (id int AUTO_INCREMENT PRIMARY KEY, sku int UNIQUE, stock int);
INSERT INTO products
WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n < 199)
SELECT n + 1, n, 0 FROM numbers;

CREATE VIEW id_usage AS SELECT max(id) > count(*) AS has_gaps FROM products;
