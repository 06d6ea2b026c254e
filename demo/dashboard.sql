-- The flights at a glance.
CREATE CHART totals AS SELECT count(*) AS flights, count(DISTINCT origin) AS airports, sum(distance) AS miles, avg(delay) AS "minutes late" FROM flights;

CREATE CHART daily AS SELECT date::date AS day, avg(delay) AS minutes FROM flights WHERE date < '2001-07-01' GROUP BY 1
VISUALISE DRAW line PLACE rule SETTING y => 15, label => 'late' LABEL title => 'Mean delay by day';

CREATE CHART airports AS SELECT city || ' ' || iata AS city, percent_late / 100 AS 晚点率 FROM chronically_late JOIN airports USING (iata)
VISUALISE city AS y, 晚点率 AS x DRAW bar SCALE x SETTING format => 'percent' LABEL title => '最常晚点的机场';

CREATE CHART hours (airport text DEFAULT NULL) AS
SELECT date_part('hour', hour) AS hour, to_char(hour, 'Dy') AS day, sum(delay) / sum(flights) AS minutes
FROM (SELECT date_trunc('hour', date) AS hour, sum(delay) AS delay, count(*) AS flights FROM flights WHERE origin = airport OR airport IS NULL GROUP BY 1) h
WHERE date_part('hour', hour) >= 5 GROUP BY 1, 2
VISUALISE DRAW heatmap LABEL title => 'Delays grow through the day';

CREATE CHART every_flight AS SELECT distance, delay FROM flights WHERE delay BETWEEN -60 AND 300
VISUALISE DRAW point LABEL title => 'Each of three million flights';

CREATE DASHBOARD flights WITH (title = 'Flights in the United States, January to June 2001')
AS ROW (totals) HEIGHT 110, ROW (daily WIDTH 8, airports), ROW (hours, every_flight);
