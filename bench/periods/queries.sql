-- 1: revenue by month
SELECT date_trunc('month', ordered_at), sum(amount) FROM orders GROUP BY 1;

-- 2: by year and quarter
SELECT extract(year FROM ordered_at), extract(quarter FROM ordered_at), channel, sum(amount) FROM orders GROUP BY 1, 2, 3;

-- 3: by a month as text
SELECT to_char(ordered_at, 'YYYY-MM'), count(*), sum(amount) FROM orders GROUP BY 1;
-- duckdb:
SELECT strftime(ordered_at, '%Y-%m'), count(*), sum(amount) FROM orders GROUP BY 1;

-- 4: by the name of the day, and the hour as text
SELECT to_char(ordered_at, 'Dy'), to_char(ordered_at, 'HH24'), count(*) FROM orders GROUP BY 1, 2;
-- duckdb:
SELECT strftime(ordered_at, '%a'), strftime(ordered_at, '%H'), count(*) FROM orders GROUP BY 1, 2;

-- 5: by the ISO week of a date
SELECT to_char(due_on, 'IYYY-"W"IW'), sum(amount) FROM orders GROUP BY 1;
-- duckdb:
SELECT strftime(due_on, '%G-W%V'), sum(amount) FROM orders GROUP BY 1;

-- 6: the mean hours until shipping
SELECT date_trunc('month', ordered_at), avg(extract(epoch FROM shipped_at - ordered_at) / 3600) FROM orders GROUP BY 1;

-- 7: the same from two epochs
SELECT store, sum(extract(epoch FROM shipped_at) - extract(epoch FROM ordered_at)) / 86400 FROM orders GROUP BY 1;

-- 8: a histogram of whole days
SELECT floor(extract(epoch FROM shipped_at - ordered_at) / 86400), count(*) FROM orders GROUP BY 1;

-- 9: a ratio of sums, one of which has no declared scale
SELECT date_trunc('week', ordered_at), sum(cost) / sum(amount) FROM orders GROUP BY 1;

-- 10: a ratio of sums of products
SELECT channel, sum((amount - cost) * quantity) / sum(amount * quantity) FROM orders GROUP BY 1;

-- 11: by a month as a number
SELECT extract(year FROM due_on) * 100 + extract(month FROM due_on), count(*) FROM orders GROUP BY 1;

-- 12: each month beside the same one a year before
SELECT month, total / lag(total, 12) OVER (ORDER BY month)
FROM (SELECT date_trunc('month', ordered_at) AS month, sum(amount) AS total FROM orders GROUP BY 1) months;

-- 13: by a fiscal year that starts in April
SELECT extract(year FROM ordered_at - interval '3 months'), count(DISTINCT customer) FROM orders GROUP BY 1;

-- 14: late orders by day
SELECT ordered_at::date, count(*) FILTER (WHERE shipped_at::date > due_on - 5) FROM orders GROUP BY 1;
