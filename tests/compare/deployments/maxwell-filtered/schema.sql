CREATE TABLE boats (id integer PRIMARY KEY, region varchar(10), berth integer);
