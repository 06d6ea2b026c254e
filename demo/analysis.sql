-- A funnel, a cohort chart and a forecast, each from one statement. Here a route plays the part of a user.
SELECT * FROM funnel((SELECT * FROM flights WHERE delay >= 30), entity => origin || destination, time => date,
    event => CASE WHEN delay >= 240 THEN '4 hours' WHEN delay >= 120 THEN '2 hours' WHEN delay >= 60 THEN '1 hour' ELSE '30 minutes' END,
    steps => ARRAY['30 minutes', '1 hour', '2 hours', '4 hours'], within => '1 day')
VISUALISE step AS x, entities AS y DRAW funnel LABEL title => 'Routes whose delays escalate within a day';

SELECT * FROM cohorts((SELECT * FROM flights WHERE delay >= 180 AND date < '2001-07-01'),
    entity => origin || destination, time => date, period => 'month')
VISUALISE cohort AS y, period AS x, entities AS color DRAW cohort LABEL title => 'Routes that are three hours late again';

SELECT * FROM forecast((SELECT date::date AS day, count(*) AS flights FROM flights WHERE date < '2001-07-01' GROUP BY 1),
    time => day, value => flights, horizon => 21)
VISUALISE ts AS x, forecast AS y, lower_bound AS ymin, upper_bound AS ymax DRAW line LABEL title => 'Flights a day: the next three weeks';
