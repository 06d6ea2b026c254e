-- 1: a lookup in a select list
SELECT count(total), sum(total) FROM (SELECT (SELECT total FROM orders o WHERE o.id = e.order_id) FROM events e) s;

-- 2: an aggregate within an aggregate
SELECT sum((SELECT max(total) FROM orders o WHERE o.customer = e.customer)) FROM events e;

-- 3: the latest row for each key
SELECT sum((SELECT total FROM orders o WHERE o.customer = e.customer ORDER BY id DESC LIMIT 1)) FROM events e;

-- 4: EXISTS as a value
SELECT EXISTS (SELECT FROM orders o WHERE o.id = e.order_id AND total > 500), count(*) FROM events e GROUP BY 1;

-- 5: greater than all
SELECT count(*) FROM events WHERE amount > ALL (SELECT total FROM orders WHERE customer < 30 AND total < 900);

-- 6: a search in the array of a subquery
SELECT count(*) FROM events WHERE customer = ANY (ARRAY(SELECT customer FROM orders WHERE total < 5));

-- 7: a lookup that computes with the outer row
SELECT sum((SELECT e.amount * total FROM orders o WHERE o.id = e.order_id)) FROM events e;
