SHOW CREATE METRICS sales;
SELECT MEASURE(revenue), MEASURE(per_buyer) FROM sales;
SELECT * FROM by_category ORDER BY 1;
SET ROLE analyst;
SELECT MEASURE(buyers) FROM sales;
SELECT name FROM sys.measures;
