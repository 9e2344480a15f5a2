CREATE TABLE items (
    id bigint AUTO_INCREMENT PRIMARY KEY,
    shop int NOT NULL,
    shelf int NOT NULL,
    sku int NOT NULL,
    stock int,
    UNIQUE (shop, shelf, sku)
);

CREATE VIEW summary AS
SELECT count(*) AS items, sum(crc32(concat_ws(' ', shop, shelf, sku, stock))) AS hash FROM items;
