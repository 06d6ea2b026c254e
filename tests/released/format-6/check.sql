SELECT name, rule, is_current FROM sys.segment_rules;
SELECT id, has_consent('customer', id, 'marketing') FROM customers ORDER BY id;
SELECT step, waiting, sent, done, skipped FROM sys.campaign_steps ORDER BY position;
SELECT customer_id FROM calls ORDER BY 1;
SHOW CREATE DASHBOARD overview;
SELECT replace(convert_from(substr(content, 4), 'UTF8'), E'\r\n', ';') FROM report('list', format => 'csv');
SELECT name, schema_name FROM sys.packs;
