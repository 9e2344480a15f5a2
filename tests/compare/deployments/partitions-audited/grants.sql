GRANT USAGE ON SCHEMA data TO <<role>>;
GRANT SELECT, INSERT, UPDATE ON data.events TO <<role>>;
GRANT INSERT ON audit TO <<role>>;
