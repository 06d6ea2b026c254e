SHOW CREATE SINK archive;
SELECT table_name, guarantee, state FROM sys.sinks;
SHOW CREATE CHANNEL texts;
SHOW CREATE CHANNEL own;
TABLE readings;
SELECT version, in_use FROM sys.model_versions ORDER BY 1;
SELECT round(predict('line', 100));
ALTER MODEL line RESET (version);
SELECT round(predict('line', 100));
