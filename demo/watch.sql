-- What watches the flights. demo.sh says where its inbox listens, and replays a day into `departures`.
CREATE SEGMENT chronically_late ON airports KEY (iata) REFRESH ON CHANGE
AS SELECT origin AS iata, count(*) AS flights, round(100 * avg((delay > 15)::int), 1) AS percent_late
   FROM flights GROUP BY origin HAVING count(*) > 5000 AND avg((delay > 15)::int) > 0.23;

SELECT iata, city, flights, percent_late FROM chronically_late JOIN airports USING (iata) ORDER BY percent_late DESC;

CREATE TABLE departures AS SELECT * FROM flights WITH NO DATA;

CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = :smtp, tls = 'none', locale = 'zh-CN',
    sender = 'sightline@example.com', recipients = 'tower@example.com');

CREATE CHANNEL hook TYPE webhook WITH (url = :'hook');

CREATE ALERT 航班延误 ON CHANGE WHEN delay > 30 THEN CRITICAL ON NO DATA OK NOTIFY mail, hook
AS SELECT date_trunc('hour', date) AS hour, count(*) AS flights, round(avg(delay), 1) AS delay
   FROM departures GROUP BY 1 ORDER BY 1 DESC LIMIT 1;

CREATE TABLE hourly (hour timestamp PRIMARY KEY, flights bigint, delay numeric);

CREATE SCHEDULE roll_up EVERY '1 minute'
DO INSERT INTO hourly SELECT date_trunc('hour', date), count(*), round(avg(delay), 1) FROM departures GROUP BY 1
   ON CONFLICT (hour) DO UPDATE SET flights = excluded.flights, delay = excluded.delay;
