CREATE TABLE users (
    id bigserial PRIMARY KEY,
    email character varying NOT NULL DEFAULT '',
    name character varying,
    admin boolean NOT NULL DEFAULT false,
    sign_in_count integer NOT NULL DEFAULT 0,
    settings jsonb NOT NULL DEFAULT '{}',
    legacy_token text,
    created_at timestamp(6) NOT NULL DEFAULT now(),
    updated_at timestamp(6) NOT NULL
);
CREATE UNIQUE INDEX index_users_on_email ON users (email);
ALTER TABLE users DROP COLUMN legacy_token;
