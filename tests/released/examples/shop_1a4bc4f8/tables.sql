CREATE TABLE stock (product bigint PRIMARY KEY, units int NOT NULL CONSTRAINT in_stock CHECK (units >= 0));
CREATE TABLE orders (id bigint PRIMARY KEY, status text NOT NULL);
CREATE TABLE payments (id bigint, amount numeric(10,2), paid_at timestamptz, note text);
CREATE TABLE articles (id bigint PRIMARY KEY, title text NOT NULL, body text NOT NULL);
