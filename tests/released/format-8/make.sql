CREATE TABLE people (id int PRIMARY KEY, city text, note text) PARTITION BY (city);
INSERT INTO people SELECT g, '城市' || g % 2, md5(g::text) FROM generate_series(1, 1200) g;
OPTIMIZE TABLE people;
DELETE FROM people WHERE id % 10 = 0;
ALTER TENANT sightline ROTATE KEY;
VACUUM people;
CREATE SECRET card_key AS RANDOM;
CREATE TABLE cards AS SELECT id, sys.encrypt('card_key', '卡 ' || id) AS number FROM people WHERE id < 3;
INSERT INTO people VALUES (0, 'Oslo', 'hot');
