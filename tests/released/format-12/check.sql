SELECT address_sha256, suppressed, source FROM sys.suppressions;
EXECUTE CAMPAIGN greet DRY RUN LIMIT 0;
SELECT count(*) FROM logins WHERE name = 'ann';
SELECT count(*) FROM logins WHERE address = '10.0.0.1';
SHOW CREATE SOURCE times;
SET ROLE reader;
TABLE rejected;
