CREATE TABLE events<<copy>> (id bigint, note text);
