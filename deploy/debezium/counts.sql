-- Prints a query for each table that counts its rows. See docs/guides/cutover.md.
SELECT format('SELECT %L, count(*) FROM %1$s;', format('%I.%I', schemaname, tablename))
  FROM pg_tables
 WHERE schemaname !~ '^(pg_|information_schema$)';
