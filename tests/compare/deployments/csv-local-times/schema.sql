CREATE TABLE readings (id int PRIMARY KEY, station varchar(40), taken timestamp NULL, pressure decimal(6, 1));
