CREATE TABLE orders (day date, region text, amount int);
INSERT INTO orders VALUES ('2026-01-05', '华东', 70), ('2026-02-01', '华北', 20), ('2026-02-02', '华东', 30);
CREATE CHART total AS SELECT sum(amount) AS revenue FROM orders;
CREATE DASHBOARD ops (p_region VALUES OF (orders.region) LABEL '地区', p_day RANGE OF (orders.day) DEFAULT 'last 30 days')
    AS ROW (TEXT '## Notes' WIDTH 4, total);
CREATE CHANNEL mail TYPE email WITH (host = 'smtp.invalid', sender = 'db@example.com', reply_to = 'team@example.com', delivery_domains = 'example.com');
CREATE DELIVERY mine OF DASHBOARD ops VIA mail TO 'ann@example.com' MANUAL WITH (filters = 'p_region=华东');
ALTER DATABASE sightline SET chart.palette = '#aa1155';
