SELECT name, wrapper, options FROM sys.servers;
SELECT foreign_table_name, foreign_server_name FROM information_schema.foreign_tables;
SELECT name, type, format, columns FROM sys.sources;
SHOW CREATE PIPELINE load;
EXECUTE PIPELINE load \gset
SELECT wait_run(max(run_id)) FROM sys.job_runs;
SELECT * FROM orders ORDER BY id;
SELECT source, code FROM unread UNION ALL SELECT source, code FROM refused ORDER BY 1;
SELECT name, rule, on_violation FROM sys.expectations ORDER BY 1;
SELECT count(*) > 0 FROM sys.column_lineage;
