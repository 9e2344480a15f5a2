CREATE TABLE readings (id bigint PRIMARY KEY, taken timestamp NULL, sent datetime(3));
