CREATE TABLE events (id int PRIMARY KEY, doc jsonb);
INSERT INTO events SELECT i, jsonb_build_object('kind', 'k' || i % 3, 'price', (i / 10.0)::numeric(6, 2), 'tags', jsonb_build_array(i % 5),
    'user', jsonb_build_object('id', i, '城市', CASE i % 100 WHEN 0 THEN E'"北京"\n' ELSE '上海' END)) FROM generate_series(1, 700) i;
INSERT INTO events VALUES (701, NULL), (702, '[1]'), (703, '{"kind": null, "user": "bot", "price": {"to": 1.0}, "rare": true}');
OPTIMIZE TABLE events;
DELETE FROM events WHERE id = 5;
INSERT INTO events VALUES (704, '{"kind": "k0"}');
