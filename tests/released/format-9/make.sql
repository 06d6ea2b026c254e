CREATE TABLE visits AS SELECT n % 50 AS user_id FROM generate_series(1, 200) n;
CREATE ROLE partner;
GRANT SELECT ON visits TO partner;
CREATE PRIVACY POLICY p ON visits UNIT (user_id) TO partner WITH (epsilon = 2.5, budget = 6);
SET ROLE partner;
SELECT dp_count(*) FROM visits;
