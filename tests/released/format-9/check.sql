\set VERBOSITY sqlstate
SET ROLE partner;
SELECT name, unit, roles, epsilon, budget, spent FROM sys.privacy_policies;
SELECT dp_count(*) BETWEEN 35 AND 65 FROM visits;
SELECT dp_count(*) FROM visits;
SELECT count(*) FROM visits;
