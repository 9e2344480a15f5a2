GRANT SELECT, INSERT ON events<<copy>> TO <<role>>;
