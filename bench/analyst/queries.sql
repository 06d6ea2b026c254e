-- 1: row_number in 100 partitions
SELECT sum(n * quantity)
FROM (SELECT quantity, row_number() OVER (PARTITION BY store ORDER BY sold_at) AS n FROM sales) t;

-- 2: row_number in 100,000 partitions, by a float and a second key
SELECT sum(n * quantity)
FROM (SELECT quantity, row_number() OVER (PARTITION BY customer ORDER BY price DESC, id) AS n FROM sales) t;

-- 3: lag in 100 partitions
SELECT avg(abs(price - previous))
FROM (SELECT price, lag(price) OVER (PARTITION BY store ORDER BY sold_at) AS previous FROM sales) t;

-- 4: lag in 100,000 partitions
SELECT count(*)
FROM (SELECT sold_at, lag(sold_at) OVER (PARTITION BY customer ORDER BY sold_at) AS previous FROM sales) t
WHERE sold_at > previous + interval '7 days';

-- 5: a running sum in 100 partitions
SELECT avg(total) FROM (SELECT sum(price) OVER (PARTITION BY store ORDER BY sold_at) AS total FROM sales) t;

-- 6: a running sum of a numeric in 100,000 partitions
SELECT sum(total) FROM (SELECT sum(amount) OVER (PARTITION BY customer ORDER BY sold_at) AS total FROM sales) t;

-- 7: a moving average in 100 partitions
SELECT max(mean), avg(mean)
FROM (SELECT avg(price) OVER (PARTITION BY store ORDER BY sold_at ROWS 6 PRECEDING) AS mean FROM sales) t;

-- 8: a moving average with NULLs in 100,000 partitions
SELECT count(mean), avg(mean)
FROM (
    SELECT avg(discount) OVER (PARTITION BY customer ORDER BY sold_at ROWS BETWEEN 29 PRECEDING AND CURRENT ROW) AS mean
    FROM sales
) t;

-- 9: a share of the partition's total
SELECT max(share), sum(share) FROM (SELECT price / sum(price) OVER (PARTITION BY product) AS share FROM sales) t;

-- 10: ranks with ties, in partitions by two texts
SELECT sum(r), sum(d)
FROM (
    SELECT rank() OVER w AS r, dense_rank() OVER w AS d FROM sales WINDOW w AS (PARTITION BY channel, city ORDER BY price)
) t;

-- 11: a running sum without partitions
SELECT sum(total) FROM (SELECT sum(quantity) OVER (ORDER BY sold_at) AS total FROM sales) t;

-- 12: a moving maximum over a range of time
SELECT avg(peak)
FROM (
    SELECT max(price) OVER (PARTITION BY product ORDER BY sold_at RANGE interval '7 days' PRECEDING) AS peak FROM sales
) t;

-- 13: the first three rows of each of 100,000 partitions
SELECT count(*), sum(id)
FROM (SELECT id, row_number() OVER (PARTITION BY customer ORDER BY price DESC, id) AS n FROM sales) t WHERE n <= 3;

-- 14: a median and a standard deviation in 10,000 groups
SELECT product, median(price), stddev(price) FROM sales GROUP BY product;

-- 15: a correlation in 10,000 groups
SELECT product, corr(discount, quantity) FROM sales GROUP BY product;

-- 16: two percentiles and a count in 100 groups
SELECT store, count(*), percentile_cont(0.95) WITHIN GROUP (ORDER BY price),
    percentile_disc(0.5) WITHIN GROUP (ORDER BY quantity)
FROM sales GROUP BY store;

-- 17: a float as a numeric, times an integer
SELECT sum(price::numeric(12,2) * quantity) FROM sales;

-- 18: an ordered string_agg in 100,000 groups
SELECT count(*), sum(length(path)), min(path), max(path)
FROM (SELECT string_agg(channel, '>' ORDER BY sold_at) AS path FROM sales GROUP BY customer) t;

-- 19 by 1,2: a page in the middle of the table
SELECT price, id, city FROM sales ORDER BY price, id LIMIT 10 OFFSET {half};

-- 20: groups by a CASE with text results
SELECT CASE WHEN price < 10 THEN 'low' WHEN price < 50 THEN 'middle' WHEN price < 200 THEN 'high' ELSE 'premium' END,
    count(*), sum(quantity)
FROM sales GROUP BY 1;

-- 21: groups by a short text
SELECT city, count(*), avg(price) FROM sales GROUP BY city;

-- 22: groups by two short texts
SELECT channel, city, count(*), sum(quantity) FROM sales GROUP BY channel, city;
