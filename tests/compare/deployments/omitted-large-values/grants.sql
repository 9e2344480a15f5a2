GRANT SELECT, INSERT, UPDATE ON documents TO <<role>>;
