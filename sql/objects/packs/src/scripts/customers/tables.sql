CREATE TABLE customers (
    id bigint PRIMARY KEY, name text, email text, source text, industry text, region text, plan text, seats integer,
    support_tickets integer, created_at timestamptz NOT NULL, inactive_since timestamptz, churned_at timestamptz,
    type text, channel text, size text
);

{% if not bound %}
COMMENT ON TABLE customers IS '[[Customers. inactive_since and churned_at are NULL while a customer is active.|客户。活跃客户的 inactive_since 与 churned_at 为 NULL。]]';
ALTER TABLE customers ALTER COLUMN name SET (display_name = '[[Name|名称]]'),
    ALTER COLUMN email SET (display_name = '[[Email|邮箱]]', pii = 'email', filterable = false),
    ALTER COLUMN source SET (display_name = '[[Source|来源]]'),
    ALTER COLUMN industry SET (display_name = '[[Industry|行业]]'),
    ALTER COLUMN region SET (display_name = '[[Region|地区]]'),
    ALTER COLUMN plan SET (display_name = '[[Plan|套餐]]'),
    ALTER COLUMN seats SET (display_name = '[[Seats|席位数]]'),
    ALTER COLUMN support_tickets SET (display_name = '[[Support tickets|工单数]]'),
    ALTER COLUMN created_at SET (display_name = '[[Customer since|签约时间]]'),
    ALTER COLUMN inactive_since SET (display_name = '[[Inactive since|不活跃起始时间]]'),
    ALTER COLUMN churned_at SET (display_name = '[[Churned|流失时间]]'),
    ALTER COLUMN type SET (display_name = '[[Type|类型]]'),
    ALTER COLUMN channel SET (display_name = '[[Channel|渠道]]'),
    ALTER COLUMN size SET (display_name = '[[Size|规模]]');
CREATE ENTITY customer ON customers KEY (id) CONTACT (email = email) COMMENT '[[A customer.|客户。]]';
{% endif %}

{% set interval = '5 seconds' %}
{% set initial = '' %}
{% set batch -%}
INSERT INTO customers SELECT * FROM sys.generate('customers.customers', {{ period }}, {{ options }}, version => 2)
WHERE created_at >= (SELECT started_at FROM generator_state)
ON CONFLICT (id) DO UPDATE SET inactive_since = excluded.inactive_since, churned_at = excluded.churned_at;
{%- endset %}
