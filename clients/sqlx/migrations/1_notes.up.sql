CREATE TABLE notes (id bigserial PRIMARY KEY, person integer REFERENCES people, body text NOT NULL);
INSERT INTO notes (person, body) VALUES (1, 'first');
