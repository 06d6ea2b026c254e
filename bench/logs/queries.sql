-- 1: a word
SELECT count(*) FROM logs WHERE message LIKE '%quota%';

-- 2: a word in any case
SELECT service, count(*) FROM logs WHERE message ILIKE '%timeout%' GROUP BY 1;

-- 3: the same through lower
SELECT count(*) FROM logs WHERE lower(message) LIKE '%invalid token%';

-- 4: upper of each line
SELECT max(upper(message)) FROM logs;
-- chdb:
SELECT max(upperUTF8(message)) FROM logs;

-- 5: a regular expression
SELECT count(*) FROM logs WHERE message ~ 'status=5[0-9]{2} took=2[0-9]{3}ms';
-- duckdb:
SELECT count(*) FROM logs WHERE regexp_matches(message, 'status=5[0-9]{2} took=2[0-9]{3}ms');
-- chdb:
SELECT count(*) FROM logs WHERE match(message, 'status=5[0-9]{2} took=2[0-9]{3}ms');

-- 6 by 1: the newest 100 that match
SELECT id, service, message FROM (
  SELECT * FROM logs WHERE level = 'error' AND message LIKE '%reset%' ORDER BY logged_at DESC LIMIT 100
) newest ORDER BY id DESC;

-- 7: one trace by its id
SELECT id, service, message FROM logs WHERE trace_id = '{trace}';

-- 8: counts by hour and level
SELECT date_trunc('hour', logged_at), level, count(*) FROM logs GROUP BY 1, 2;

-- 9: errors by service in one day
SELECT service, count(*) FROM logs
WHERE level = 'error' AND logged_at >= '2026-03-05 00:00:00' AND logged_at < '2026-03-06 00:00:00' GROUP BY 1;

-- 10: a number out of each line
SELECT service, avg(substring(message FROM 'took=([0-9]+)ms')::int) FROM logs GROUP BY 1;
-- duckdb:
SELECT service, avg(nullif(regexp_extract(message, 'took=([0-9]+)ms', 1), '')::int) FROM logs GROUP BY 1;
-- chdb:
SELECT service, avg(toInt32OrNull(extract(message, 'took=([0-9]+)ms'))) FROM logs GROUP BY 1;

-- 11 by 2,1: a field by its position
SELECT split_part(message, '/', 3), count(*) FROM logs GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- chdb:
SELECT splitByChar('/', message)[3], count(*) FROM logs GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;

-- 12 by 2,1: the commonest patterns of lines
SELECT regexp_replace(message, '[0-9]+', 'N', 'g'), count(*) FROM logs GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- chdb:
SELECT replaceRegexpAll(message, '[0-9]+', 'N'), count(*) FROM logs GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;

-- 13: a Chinese word
SELECT count(*) FROM logs WHERE message LIKE '%北京%';
