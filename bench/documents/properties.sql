-- 1: groups by one property
SELECT doc->>'browser', count(*) FROM properties GROUP BY 1;
-- chdb:
SELECT doc.browser::String, count(*) FROM properties GROUP BY 1;

-- 2: groups by two, with an average of a cast
SELECT doc->>'country', doc->>'plan', avg((doc->>'duration_ms')::int) FROM properties GROUP BY 1, 2;
-- chdb:
SELECT doc.country::String, doc.plan::String, avg(doc.duration_ms::Int64) FROM properties GROUP BY 1, 2;

-- 3: a sum of a property that most rows lack
SELECT doc->>'plan', sum((doc->>'revenue')::numeric) FROM properties GROUP BY 1;
-- chdb:
SELECT doc.plan::String, sum(doc.revenue.:Float64) FROM properties GROUP BY 1;

-- 4 by 2,1: the commonest of many values
SELECT doc->>'path', count(*) FROM properties WHERE (doc->>'screen_width')::int < 1000
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20;
-- chdb:
SELECT doc.path::String, count(*) FROM properties WHERE doc.screen_width::Int64 < 1000
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20;

-- 5: a member of an array of flags
SELECT doc->>'plan', count(*) FROM properties WHERE doc->'flags' ? 'beta-search' GROUP BY 1;
-- duckdb:
SELECT doc->>'plan', count(*) FROM properties WHERE list_contains(doc->>'$.flags[*]', 'beta-search') GROUP BY 1;
-- chdb:
SELECT doc.plan::String, count(*) FROM properties WHERE has(doc.flags.:`Array(Nullable(String))`, 'beta-search') GROUP BY 1;

-- 6: a row for each flag
SELECT flag, count(*) FROM properties, jsonb_array_elements_text(doc->'flags') AS flag GROUP BY 1;
-- duckdb:
SELECT flag, count(*) FROM (SELECT unnest(doc->>'$.flags[*]') AS flag FROM properties) GROUP BY 1;
-- chdb:
SELECT arrayJoin(doc.flags.:`Array(Nullable(String))`), count(*) FROM properties GROUP BY 1;

-- 7: containment of constants
SELECT count(*) FROM properties WHERE doc @> '{"browser": "Firefox", "plan": "team"}';
-- duckdb:
SELECT count(*) FROM properties WHERE (doc->>'browser') = 'Firefox' AND (doc->>'plan') = 'team';
-- chdb:
SELECT count(*) FROM properties WHERE doc.browser::String = 'Firefox' AND doc.plan::String = 'team';

-- 8: one rare value
SELECT id FROM properties WHERE (doc->>'session') = '{session}';
-- chdb:
SELECT id FROM properties WHERE doc.session::String = '{session}';

-- 9: distinct values by a property that some rows have
SELECT doc->>'campaign', count(DISTINCT doc->>'session') FROM properties WHERE (doc->>'campaign') IS NOT NULL GROUP BY 1;
-- chdb:
SELECT doc.campaign::String, count(DISTINCT doc.session::String) FROM properties WHERE doc.campaign IS NOT NULL GROUP BY 1;
