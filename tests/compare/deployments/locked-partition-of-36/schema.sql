CREATE VIEW summary AS
SELECT status, count(*) AS events, sum(id * amount) AS amounts, sum(hashtext(id || note)) AS notes,
       count(updated_at) AS updated
FROM data.events GROUP BY status;
