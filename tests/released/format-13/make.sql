CREATE TABLE people (id serial PRIMARY KEY, name text);
-- The schedule commits first, so the block's reserved OIDs are below those in the catalog.
BEGIN;
CREATE TYPE mood AS ENUM ('calm', 'glad');
CREATE TABLE visits (person int, mood mood);
CREATE UNIQUE INDEX one_visit ON visits (person);
CREATE FUNCTION twice(n int) RETURNS int RETURN 2 * n;
SELECT cron.schedule('yearly', '0 0 1 1 *', 'SELECT 1') > 0;
CREATE VIEW moods AS SELECT name, mood, twice(id) FROM people JOIN visits ON person = id;
INSERT INTO people (name) VALUES ('李');
INSERT INTO visits VALUES (1, 'glad');
COMMIT;
CREATE TABLE places AS SELECT '(7,3)'::tid AS place;
