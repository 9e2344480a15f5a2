CREATE TABLE users (
    id bigint AUTO_INCREMENT PRIMARY KEY,
    email varchar(255) COLLATE utf8mb4_bin NOT NULL DEFAULT '',
    name varchar(255),
    admin tinyint(1) NOT NULL DEFAULT 0,
    sign_in_count int NOT NULL DEFAULT 0,
    settings json,
    created_at timestamp(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    updated_at datetime(6) NOT NULL,
    UNIQUE KEY index_users_on_email (email)
);
