-- The table is large, so it is kept out of the compared schema, and its summary is compared.
CREATE SCHEMA IF NOT EXISTS data;
CREATE TABLE data.events<<copy>> (id bigint, note text);
CREATE VIEW summary<<copy>> AS SELECT count(*), sum(hashtext(id || note)) FROM data.events<<copy>>;
