GRANT USAGE ON SCHEMA auth TO <<role>>;
GRANT SELECT, INSERT, UPDATE ON profiles TO <<role>>;
