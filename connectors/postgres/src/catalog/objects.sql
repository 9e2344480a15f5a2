-- Lists the objects of table $1 and of its partitions that can make a copy wrong. $2 says whether the store is
-- in replica mode. Each row has a kind, a name, another table or a statement, and a list of columns or tables.
WITH RECURSIVE mode AS (
    SELECT $2 OR current_setting('session_replication_role') = 'replica' AS is_replica
), tree AS (
    SELECT $1::oid || @partitions AS oids
), ancestors (oid) AS (
    SELECT $1::oid
    UNION
    SELECT UNNEST(ARRAY(SELECT i.inhparent FROM pg_catalog.pg_inherits i WHERE i.inhrelid = a.oid)) FROM ancestors a
), enforced_keys AS (
    SELECT k.* FROM mode, pg_catalog.pg_constraint k
     WHERE NOT is_replica AND k.contype = 'f' AND k.conrelid = ANY ((SELECT oids FROM tree)::oid[])
       -- The server repeats a foreign key for each partition on either side.
       AND (SELECT p.conrelid = ANY (oids) FROM tree, pg_catalog.pg_constraint p WHERE p.oid = k.conparentid) IS NOT TRUE
)
SELECT 'foreign key', k.conname::text,
       (SELECT n.nspname || '.' || c.relname
          FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = k.confrelid),
       '{}'::text[]
  FROM enforced_keys k
UNION ALL
-- A delete reaches the rows of the parent also through its partitions, and through the tables above it.
SELECT 'delete action', k.conname::text,
       (WITH RECURSIVE up (relation, name, parent) AS (
            SELECT k.conrelid, k.conname, k.conparentid
            UNION ALL
            SELECT p.conrelid, p.conname, p.conparentid FROM up JOIN pg_catalog.pg_constraint p ON p.oid = up.parent)
        SELECT format('ALTER TABLE %s DROP CONSTRAINT %I;', (pg_identify_object('pg_class'::regclass, relation, 0)).identity, name)
          FROM up WHERE parent = 0),
       ARRAY(SELECT n.nspname || '.' || c.relname
               FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
              WHERE c.oid = ANY (k.confrelid || @parent_partitions || ARRAY(SELECT relid::oid FROM pg_partition_ancestors(k.confrelid)))
              ORDER BY c.oid <> k.confrelid)
  FROM enforced_keys k
 WHERE k.confdeltype IN ('c', 'n', 'd')
UNION ALL
SELECT CASE WHEN k.confdeltype IN ('c', 'n', 'd') THEN 'disabled delete action' ELSE 'disabled update action' END, k.conname::text,
       (SELECT n.nspname || '.' || c.relname
          FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = k.conrelid),
       '{}'
  FROM mode, pg_catalog.pg_constraint k
 WHERE is_replica AND k.contype = 'f' AND k.confrelid = ANY ((SELECT oids FROM tree)::oid[])
   AND (k.confdeltype IN ('c', 'n', 'd') OR k.confupdtype IN ('c', 'n', 'd'))
   AND (SELECT p.confrelid = ANY (oids) FROM tree, pg_catalog.pg_constraint p WHERE p.oid = k.conparentid) IS NOT TRUE
UNION ALL
SELECT CASE WHEN t.tgenabled <> 'O' THEN 'persistent trigger' WHEN is_replica THEN 'disabled trigger' ELSE 'trigger' END,
       t.tgname::text,
       CASE WHEN t.tgenabled = 'O' AND is_replica THEN
           format('ALTER TABLE %s ENABLE ALWAYS TRIGGER %I;', (pg_identify_object('pg_class'::regclass, t.tgrelid, 0)).identity, t.tgname)
       WHEN t.tgenabled = 'O' THEN
           (WITH RECURSIVE up (relation, parent) AS (
                SELECT t.tgrelid, t.tgparentid
                UNION ALL
                SELECT p.tgrelid, p.tgparentid FROM up JOIN pg_catalog.pg_trigger p ON p.oid = up.parent)
            SELECT format('DROP TRIGGER %I ON %s;', t.tgname, (pg_identify_object('pg_class'::regclass, relation, 0)).identity)
              FROM up WHERE parent = 0)
       ELSE format('ALTER TABLE %s ENABLE TRIGGER %I;', (pg_identify_object('pg_class'::regclass, t.tgrelid, 0)).identity, t.tgname) END,
       '{}'
  FROM mode, pg_catalog.pg_trigger t
 WHERE t.tgrelid = ANY ((SELECT oids FROM tree)::oid[]) AND @is_user_trigger AND (t.tgparentid = 0 OR t.tgrelid = $1)
   -- The bits stand for INSERT, DELETE and UPDATE. TimescaleDB puts its trigger on every hypertable.
   AND t.tgtype & 28 <> 0 AND t.tgname <> 'ts_insert_blocker'
   AND (t.tgenabled::text IN ('A', 'O') OR is_replica AND t.tgenabled = 'R')
UNION ALL
-- The first argument of these functions is the column that they compute. Each argument ends with a zero byte.
SELECT DISTINCT 'search trigger', t.tgname::text,
       convert_from(substring(t.tgargs FOR position(decode('00', 'hex') IN t.tgargs) - 1), getdatabaseencoding()), '{}'::text[]
  FROM pg_catalog.pg_trigger t
 WHERE t.tgrelid = ANY ((SELECT oids FROM tree)::oid[]) AND t.tgnargs > 0
   AND t.tgfoid IN ('pg_catalog.tsvector_update_trigger()'::regprocedure, 'pg_catalog.tsvector_update_trigger_column()'::regprocedure)
UNION ALL
SELECT 'unique index', (SELECT c.relname::text FROM pg_catalog.pg_class c WHERE c.oid = i.indexrelid),
       concat(
           -- A foreign key can refer only to an index that is checked immediately.
           (SELECT string_agg(format('ALTER TABLE %s DROP CONSTRAINT %I; ',
                                     (pg_identify_object('pg_class'::regclass, f.conrelid, 0)).identity, f.conname), '')
              FROM pg_catalog.pg_constraint f WHERE f.contype = 'f' AND f.conindid = i.indexrelid AND f.conparentid = 0),
           COALESCE(
               (SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', (pg_identify_object('pg_class'::regclass, i.indrelid, 0)).identity, k.conname)
                       || CASE WHEN is_replica THEN format(', ADD CONSTRAINT %I %s DEFERRABLE;', k.conname, pg_get_constraintdef(k.oid))
                               ELSE format('; %s;', plain.sql) END
                  FROM pg_catalog.pg_constraint k
                 WHERE k.conrelid = i.indrelid AND k.conindid = i.indexrelid AND k.contype IN ('u', 'x')),
               format('DROP INDEX %s; %s;', (pg_identify_object('pg_class'::regclass, i.indexrelid, 0)).identity, plain.sql))),
       ARRAY(SELECT a.attname::text FROM pg_catalog.pg_attribute a
              WHERE i.indisunique AND a.attrelid = i.indrelid AND a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1]))
  FROM mode, pg_catalog.pg_index i,
       regexp_replace(pg_get_indexdef(i.indexrelid), '^CREATE (?:UNIQUE )?INDEX ((?:"[^"]*")+|[^ "]+) ON (?:ONLY )?',
                      'CREATE INDEX \1 ON ') AS plain (sql)
 WHERE i.indexrelid = ANY (ARRAY(SELECT COALESCE(pg_partition_root(x.indexrelid)::oid, x.indexrelid)
                                   FROM pg_catalog.pg_index x WHERE x.indrelid = ANY ((SELECT oids FROM tree)::oid[])))
   -- A deferrable constraint is checked by a trigger, which does not fire in replica mode.
   AND (i.indisunique OR i.indisexclusion) AND NOT i.indisprimary AND (i.indimmediate OR NOT is_replica)
UNION ALL
SELECT 'unvalidated constraint', k.conname::text,
       format('ALTER TABLE %s DROP CONSTRAINT %I;', (pg_identify_object('pg_class'::regclass, k.conrelid, 0)).identity, k.conname),
       '{}'
  FROM pg_catalog.pg_constraint k
 WHERE k.conrelid = ANY ((SELECT oids FROM tree)::oid[]) AND k.contype IN ('c', 'n') AND NOT k.convalidated
   AND k.coninhcount = 0 AND pg_get_constraintdef(k.oid) NOT LIKE '% NOT ENFORCED'
UNION ALL
-- Several tables can have the same domain, and each of them gets this statement.
SELECT 'unvalidated constraint', k.conname::text,
       format('ALTER DOMAIN %s DROP CONSTRAINT IF EXISTS %I;', (pg_identify_object('pg_type'::regclass, k.contypid, 0)).identity, k.conname),
       '{}'
  FROM pg_catalog.pg_constraint k
 WHERE k.contypid = ANY (ARRAY(SELECT a.atttypid FROM pg_catalog.pg_attribute a WHERE a.attrelid = $1 AND NOT a.attisdropped))
   AND NOT k.convalidated
UNION ALL
SELECT CASE WHEN c.relkind = 'p' THEN 'partitioned table' ELSE 'parent table' END, n.nspname || '.' || c.relname, '', '{}'
  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 WHERE c.oid = ANY (ARRAY(SELECT oid FROM ancestors)) AND c.oid <> $1
 ORDER BY 1, 2
