CREATE TABLE categories (id int PRIMARY KEY, parent int REFERENCES categories);
INSERT INTO categories VALUES (1, NULL), (2, 1), (3, 2), (4, NULL);
