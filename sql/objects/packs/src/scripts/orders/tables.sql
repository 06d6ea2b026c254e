CREATE TABLE orders (
    id bigint PRIMARY KEY, customer text, type text, status text NOT NULL, region text, amount numeric(12, 2), created_at timestamptz NOT NULL,
    service_type text, category text
);

{% if not bound %}
COMMENT ON TABLE orders IS '[[Orders. The status is placed, paid, shipped, delivered, cancelled or refunded.|订单。状态为 placed、paid、shipped、delivered、cancelled 或 refunded。]]';
ALTER TABLE orders ALTER COLUMN customer SET (display_name = '[[Customer|客户]]', pii = 'name', filterable = false),
    ALTER COLUMN type SET (display_name = '[[Type|类型]]'),
    ALTER COLUMN status SET (display_name = '[[Status|状态]]'),
    ALTER COLUMN region SET (display_name = '[[Region|地区]]'),
    ALTER COLUMN amount SET (display_name = '[[Amount|金额]]'),
    ALTER COLUMN created_at SET (display_name = '[[Ordered|下单时间]]'),
    ALTER COLUMN service_type SET (display_name = '[[Service type|服务类型]]'),
    ALTER COLUMN category SET (display_name = '[[Category|品类]]');
{% endif %}

{% set interval = '5 seconds' %}
{% set initial = '' %}
{% set batch -%}
INSERT INTO orders SELECT * FROM sys.generate('orders.orders', {{ period }}, {{ options }}, version => 2)
WHERE created_at >= (SELECT started_at FROM generator_state)
ON CONFLICT (id) DO UPDATE SET status = excluded.status;
{%- endset %}
