SELECT name, type FROM sys.channels ORDER BY name;
SHOW CREATE SOURCE books;
TABLE founders;
DROP CHANNEL phones;
