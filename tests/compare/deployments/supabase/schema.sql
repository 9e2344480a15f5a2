CREATE SCHEMA auth;
CREATE FUNCTION auth.tenant() RETURNS text LANGUAGE sql STABLE
    AS $$ SELECT coalesce(current_setting('request.tenant', true), 'shop') $$;

CREATE TYPE plan AS ENUM ('free', 'pro');
CREATE TABLE profiles (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    tenant text NOT NULL,
    plan plan NOT NULL DEFAULT 'free',
    tags text[],
    metadata jsonb,
    updated_at timestamptz
);
INSERT INTO profiles (id, tenant)
SELECT ('00000000-0000-4000-8000-' || lpad(n::text, 12, '0'))::uuid, 'shop' FROM generate_series(1, 500) n;

ALTER TABLE profiles ENABLE ROW LEVEL SECURITY;
CREATE POLICY own_tenant ON profiles USING (tenant = auth.tenant());

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON profiles FOR EACH ROW EXECUTE FUNCTION touch();
