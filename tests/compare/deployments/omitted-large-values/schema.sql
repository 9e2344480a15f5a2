CREATE TABLE documents (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    slug text NOT NULL UNIQUE,
    views integer,
    likes integer,
    body varchar(10000)
);

-- Each body fills about one page, and cannot be compressed.
INSERT INTO documents (slug, body)
SELECT 'document' || n, (SELECT string_agg(md5(part::text), '') FROM generate_series(1, 240) AS part)
FROM generate_series(0, 198) AS n;

CREATE VIEW toast_pages AS
SELECT generate_series(1, pg_relation_size(reltoastrelid) / 8192) AS page
FROM pg_class WHERE oid = 'documents'::regclass;
