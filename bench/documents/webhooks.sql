-- 1: groups by a path at the top
SELECT doc->>'kind', count(*) FROM webhooks GROUP BY 1;
-- chdb:
SELECT doc.kind::String, count(*) FROM webhooks GROUP BY 1;

-- 2: groups by a deep path
SELECT doc->'customer'->'address'->>'country', count(*) FROM webhooks GROUP BY 1;
-- chdb:
SELECT doc.customer.address.country::String, count(*) FROM webhooks GROUP BY 1;

-- 3: a filter on one path, distinct values of another
SELECT count(DISTINCT doc->'customer'->>'id') FROM webhooks WHERE (doc->>'kind') = 'order.paid';
-- chdb:
SELECT count(DISTINCT doc.customer.id::Int64) FROM webhooks WHERE doc.kind::String = 'order.paid';

-- 4 by 2,1: four paths
SELECT doc #>> '{customer,address,city}' AS city, sum((doc #>> '{order,total}')::numeric(12,2)) AS total
FROM webhooks WHERE doc->>'kind' = 'order.created' AND (doc #>> '{order,paid}')::boolean
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- duckdb:
SELECT doc->>'$.customer.address.city' AS city, sum((doc->>'$.order.total')::numeric(12,2)) AS total
FROM webhooks WHERE (doc->>'kind') = 'order.created' AND (doc->>'$.order.paid')::boolean
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- chdb:
SELECT doc.customer.address.city::String AS city, sum(doc.order.total::Float64) AS total
FROM webhooks WHERE doc.kind::String = 'order.created' AND doc.order.paid::Bool
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;

-- 5: a path by day
SELECT created_at::date, avg((doc->>'attempt')::int) FROM webhooks GROUP BY 1;
-- chdb:
SELECT toDate(created_at), avg(doc.attempt::Int64) FROM webhooks GROUP BY 1;

-- 6: a key that few documents have
SELECT doc->'order'->>'coupon', count(*) FROM webhooks WHERE doc->'order' ? 'coupon' GROUP BY 1;
-- duckdb:
SELECT doc->>'$.order.coupon', count(*) FROM webhooks WHERE json_exists(doc, '$.order.coupon') GROUP BY 1;
-- chdb:
SELECT doc.order.coupon::String, count(*) FROM webhooks WHERE doc.order.coupon IS NOT NULL GROUP BY 1;

-- 7 by 2,1: the first item of an array
SELECT doc->'order'->'items'->0->>'sku', count(*) FROM webhooks GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- chdb:
SELECT doc.order.items[].sku[1]::String, count(*) FROM webhooks GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;

-- 8: containment of nested constants
SELECT count(*) FROM webhooks WHERE doc @> '{"kind": "order.refunded", "customer": {"address": {"country": "JP"}}}';
-- duckdb:
SELECT count(*) FROM webhooks
WHERE (doc->>'kind') = 'order.refunded' AND (doc->>'$.customer.address.country') = 'JP';
-- chdb:
SELECT count(*) FROM webhooks
WHERE doc.kind::String = 'order.refunded' AND doc.customer.address.country::String = 'JP';

-- 9: one rare value of a path
SELECT id, doc->>'kind' FROM webhooks WHERE (doc->'order'->>'number') = 'A-{half}';
-- chdb:
SELECT id, doc.kind::String FROM webhooks WHERE doc.order.number::String = 'A-{half}';
