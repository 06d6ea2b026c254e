CREATE TABLE people (id bigint PRIMARY KEY, email text);
INSERT INTO people VALUES (1, 'li@example.cn'), (2, 'ann@example.com'), (3, 'gone@example.com');
CREATE TABLE tickets (id int PRIMARY KEY, person_id bigint REFERENCES people);
INSERT INTO tickets VALUES (1, 1), (3, 3);
CREATE ENTITY person ON people KEY (id) CONTACT (email = email);
CREATE SEGMENT everybody ON person WHERE true;
CREATE CHANNEL mail TYPE email WITH (host = 'smtp.example.com', sender = 'shop@example.com');
CREATE TEMPLATE hello FOR CAMPAIGN BODY 'Hello';
CREATE CAMPAIGN greet FOR SEGMENT everybody MANUAL WITH (consent = 'opt_out') DO (STEP a SEND TEMPLATE hello VIA mail);
SELECT sys.set_suppression('person', 'Ann@example.com', true);
ERASE person KEY (3);
INSERT INTO people VALUES (3, 'gone@example.com');
REFRESH SEGMENT everybody;

CREATE TABLE logins (name citext, address inet) WITH (partition_by = 'hash(name, 4), hash(address, 2)');
INSERT INTO logins VALUES ('Ann', '10.0.0.1'), ('ANN', '10.0.0.2'), ('Li', '10.0.0.1');
VACUUM FULL logins;
CREATE SOURCE times (at timestamptz) TYPE file FORMAT csv WITH (path = '*.csv', time_zone = 'Asia/Shanghai');

CREATE ROLE reader;
CREATE EXPECTATION known ON people CHECK (email IS NOT NULL) ON VIOLATION DEAD LETTER INTO rejected;
GRANT SELECT ON rejected TO reader;
DROP EXPECTATION known;
ALTER TABLE people ENABLE ROW LEVEL SECURITY;

CREATE CHART total AS SELECT * FROM chart((SELECT count(*) AS n FROM tickets), mark => 'kpi');
CREATE TABLE links AS SELECT chart_url('total', '365 days') AS url FROM generate_series(1, 2);
SELECT min(url) AS url FROM links \gset
CALL sys.revoke_link(:'url');
