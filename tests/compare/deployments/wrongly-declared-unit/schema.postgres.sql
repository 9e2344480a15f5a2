CREATE TABLE readings (id bigint PRIMARY KEY, taken timestamptz, sent timestamp(3));
