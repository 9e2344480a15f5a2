GRANT SELECT, INSERT, UPDATE ON products TO <<role>>;
GRANT INSERT ON trigger_calls TO <<role>>;
