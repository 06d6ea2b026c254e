CREATE TABLE customers (id bigint PRIMARY KEY, city text, email text);
CREATE TABLE calls (customer_id bigint);
INSERT INTO customers VALUES (1, '北京', 'li@example.com'), (2, '北京', 'wang@example.com'), (3, '上海', 'ann@example.com');
ALTER TABLE customers ALTER COLUMN city SET (display_name = '城市', filterable = true);
CREATE ENTITY customer ON customers KEY (id) CONTACT (email = email);
CREATE SEGMENT capital ON customer WITH (rule = '{"column": "city", "op": "=", "value": "北京"}');
SELECT sys.set_consent('customer', id, 'marketing', true) FROM customers;
SELECT sys.set_consent('customer', 2, 'marketing', false);

CREATE CHANNEL trace TYPE log;
CREATE TEMPLATE hello FOR CAMPAIGN BODY 'Hello {{ entity.city }}';
CREATE CAMPAIGN welcome FOR SEGMENT capital MANUAL
DO (STEP greet SEND TEMPLATE hello VIA trace,
    STEP call RUN $$ INSERT INTO calls VALUES (entity_id()) $$,
    STEP rest WAIT '36500 days');
EXECUTE CAMPAIGN welcome;
-- Waits, for up to a minute, until both enrolments have reached the last step.
SELECT $$SELECT pg_sleep(1) FROM sys.campaign_steps WHERE step = 'rest' AND waiting < 2$$ FROM generate_series(1, 60) \gexec

CREATE CHART cities AS SELECT city, count(*) AS n FROM customers GROUP BY 1;
CREATE CHART people (p_city text DEFAULT NULL) AS SELECT count(*) AS n FROM customers WHERE p_city IS NULL OR city = p_city;
CREATE DASHBOARD overview (p_city text DEFAULT NULL OPTIONS (SELECT DISTINCT city FROM customers) LABEL '城市') REFRESH ON CHANGE
AS ROW (cities ON CLICK SET p_city = x, people);
CREATE REPORT list AS TEXT '## 客户', ROW (cities), TABLE '明细' (SELECT id, city FROM customers ORDER BY id) TOTAL (id);

CALL sys.install_pack('service', schema => 'desk');
