-- Publishes the tables that Debezium can copy, and prints the connector property that excludes the others.
-- See docs/guides/copying-a-database.md.
SET lock_timeout = '2s';
DO $$
DECLARE
    root regclass;
    part regclass;
    use_full boolean;
BEGIN
    IF NOT EXISTS (SELECT FROM pg_publication WHERE pubname = 'oncesink') THEN
        CREATE PUBLICATION oncesink WITH (publish_via_partition_root);
        IF current_setting('server_version_num')::integer >= 180000 THEN
            ALTER PUBLICATION oncesink SET (publish_generated_columns = stored);
        END IF;
    END IF;
    FOR root IN
        SELECT oid FROM pg_class
         WHERE relkind IN ('r', 'p') AND NOT relispartition
           AND relnamespace::regnamespace::text !~ '^(pg_|information_schema$)'
           AND oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e')
           AND oid NOT IN (SELECT prrelid FROM pg_publication_rel, pg_publication p
                            WHERE p.oid = prpubid AND pubname = 'oncesink')
    LOOP
        IF NOT EXISTS (SELECT FROM pg_index WHERE indrelid = root AND indisprimary) THEN
            RAISE WARNING '% is not copied: it has no primary key', root;
            CONTINUE;
        END IF;
        IF EXISTS (SELECT FROM pg_index WHERE indrelid = root AND indisprimary AND NOT indimmediate) THEN
            RAISE WARNING '% is not copied: its primary key is deferrable', root;
            CONTINUE;
        END IF;
        FOREACH use_full IN ARRAY ARRAY[true, false] LOOP
            BEGIN
                EXECUTE format('ALTER PUBLICATION oncesink ADD TABLE ONLY %s', root);
                FOR part IN SELECT root UNION SELECT relid FROM pg_partition_tree(root) LOOP
                    IF use_full THEN
                        EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', part);
                    END IF;
                    -- This deletes nothing, but fails if the replica identity is not usable.
                    EXECUTE format('EXPLAIN DELETE FROM ONLY %s', part);
                END LOOP;
                EXIT;
            EXCEPTION WHEN invalid_column_reference OR invalid_parameter_value
                        OR object_not_in_prerequisite_state THEN
                RAISE WARNING '% %', root,
                    CASE WHEN use_full THEN 'keeps its replica identity' ELSE 'is not copied' END;
            END;
        END LOOP;
        COMMIT;
    END LOOP;
    FOR root IN
        SELECT indrelid FROM pg_index, pg_publication_rel, pg_publication p
         WHERE indisprimary AND NOT indimmediate
           AND indrelid = prrelid AND p.oid = prpubid AND pubname = 'oncesink'
    LOOP
        RAISE WARNING '% has a deferrable primary key: its copy can lose rows when keys change', root;
    END LOOP;
END $$;

SELECT 'table.exclude.list='
       || string_agg(regexp_replace(schemaname || '.' || tablename, '\W', '[\&]', 'g'), ',')
  FROM (SELECT schemaname, tablename FROM pg_tables
         WHERE schemaname !~ '^(pg_|information_schema$)'
        EXCEPT
        SELECT schemaname, tablename FROM pg_publication_tables WHERE pubname = 'oncesink') AS t;
