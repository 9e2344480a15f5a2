CREATE TABLE users (
    id int PRIMARY KEY,
    email varchar(50) NOT NULL UNIQUE,
    visits int NOT NULL DEFAULT 0,
    updated_at timestamp(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)
);
INSERT INTO users (id, email)
WITH RECURSIVE numbers (n) AS (SELECT 601 UNION ALL SELECT n + 1 FROM numbers WHERE n < 900)
SELECT n, concat('a', n % 300) FROM numbers;

CREATE TRIGGER touch BEFORE UPDATE ON users FOR EACH ROW SET NEW.updated_at = now(6);
