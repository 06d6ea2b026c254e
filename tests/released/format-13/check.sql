TABLE moods;
INSERT INTO visits VALUES (1, 'calm') ON CONFLICT (person) DO NOTHING RETURNING person;
CREATE TABLE later (n int);
SELECT 'one_visit'::regclass::oid::bigint < jobid, jobid < 'later'::regclass::oid::bigint FROM cron.job;
TABLE places;
