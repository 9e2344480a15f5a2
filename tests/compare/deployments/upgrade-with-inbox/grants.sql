GRANT SELECT, INSERT ON payments TO <<role>>;
