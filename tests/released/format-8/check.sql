SELECT city, count(*), sum(id), bool_and(note = md5(id::text)) FROM people GROUP BY city ORDER BY city;
SELECT id, sys.decrypt('card_key', number) FROM cards ORDER BY id;
SELECT enabled, rotations, plain_parts FROM sys.encryption;
INSERT INTO people VALUES (10, 'Oslo', 'new'), (11, 'Oslo', 'taken') ON CONFLICT DO NOTHING RETURNING id;
