GRANT USAGE ON SCHEMA data TO <<role>>;
GRANT SELECT, INSERT, UPDATE ON data.events TO <<role>>;
