CREATE TABLE cards (id int PRIMARY KEY, card text, updated_at timestamp NULL);
INSERT INTO cards (id, card) VALUES (1, '****0000'), (2, '****0000');

CREATE FUNCTION mask() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.card := '****' || right(NEW.card, 4); RETURN NEW; END $$;
CREATE TRIGGER mask BEFORE INSERT ON cards FOR EACH ROW EXECUTE FUNCTION mask();

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON cards FOR EACH ROW EXECUTE FUNCTION touch();
