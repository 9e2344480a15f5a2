GRANT USAGE ON SCHEMA data TO <<role>>;
GRANT SELECT, INSERT ON data.events<<copy>> TO <<role>>;
