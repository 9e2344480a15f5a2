CREATE TABLE visits (id integer, day integer, pages integer, PRIMARY KEY (id, day));
