CREATE TABLE events (nr int PRIMARY KEY, aggregate varchar(99));
