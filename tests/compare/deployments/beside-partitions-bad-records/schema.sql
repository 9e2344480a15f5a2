CREATE TABLE items (id int PRIMARY KEY, stock int);
