CREATE TABLE items<<copy>> (id int PRIMARY KEY, stock int);
