-- 1: a time within an interval
SELECT s.site, count(*) FROM shifts s JOIN readings r ON r.taken_at BETWEEN s.started_at AND s.ended_at GROUP BY 1;

-- 2: a number within disjoint ranges
SELECT count(*), sum(s.id) FROM readings r JOIN shifts s ON r.address BETWEEN s.first_address AND s.last_address;

-- 3: a window after a time, keeping the rows without a match
SELECT count(*), count(r.id)
FROM shifts s LEFT JOIN readings r ON r.taken_at >= s.ended_at AND r.taken_at < s.ended_at + interval '2 minutes';

-- 4: the same with a key of few values
SELECT count(*)
FROM shifts s JOIN readings r ON r.site = s.site AND r.taken_at >= s.started_at AND r.taken_at < s.ended_at;

-- 5: intervals without a row
SELECT count(*) FROM shifts s
WHERE NOT EXISTS (SELECT FROM readings r WHERE r.taken_at BETWEEN s.started_at AND s.ended_at);

-- 6: a self-join within a distance
SELECT count(*) FROM readings a JOIN readings b ON b.address > a.address AND b.address <= a.address + 200;
