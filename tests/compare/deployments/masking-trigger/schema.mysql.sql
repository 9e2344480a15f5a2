CREATE TABLE cards (id int PRIMARY KEY, card text, updated_at timestamp NULL);
INSERT INTO cards (id, card) VALUES (1, '****0000'), (2, '****0000');

CREATE TRIGGER mask BEFORE INSERT ON cards FOR EACH ROW SET NEW.card = concat('****', right(NEW.card, 4));
CREATE TRIGGER touch BEFORE UPDATE ON cards FOR EACH ROW SET NEW.updated_at = now();
