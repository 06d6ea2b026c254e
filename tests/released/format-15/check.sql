SELECT doc->>'kind', count(*), sum((doc->'user'->>'id')::int) FROM events GROUP BY 1 ORDER BY 1;
SELECT doc FROM events WHERE id IN (1, 100, 701, 702, 703) ORDER BY id;
SELECT doc->'user', doc->'price' FROM events WHERE doc ? 'rare' OR doc->'user'->>'id' = '200' ORDER BY id;
SELECT md5(string_agg(doc::text, '' ORDER BY id)) FROM events;
UPDATE events SET doc = doc - 'tags' WHERE id = 2 RETURNING doc;
OPTIMIZE TABLE events;
SELECT count(doc->'tags'->0) FROM events;
