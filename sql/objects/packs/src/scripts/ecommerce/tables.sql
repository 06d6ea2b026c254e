CREATE TABLE products (id bigint PRIMARY KEY, name text, category text, price numeric(12, 2));
CREATE TABLE users (id bigint PRIMARY KEY, name text, email text, city text, signed_up_at timestamptz);
CREATE TABLE events (
    at timestamptz NOT NULL,
    user_id bigint {% if 'users' not in bound %}REFERENCES users{% endif %},
    product_id bigint {% if 'products' not in bound %}REFERENCES products{% endif %},
    kind text NOT NULL,
    amount numeric(12, 2),
    device text
) PARTITION BY (month(at));

{% if 'products' not in bound %}
COMMENT ON TABLE products IS '[[The catalogue.|商品目录。]]';
{% endif %}
{% if 'users' not in bound %}
COMMENT ON TABLE users IS '[[Registered users.|注册用户。]]';
ALTER TABLE users ALTER COLUMN name SET (display_name = '[[Name|姓名]]', pii = 'name', filterable = false),
    ALTER COLUMN email SET (display_name = '[[Email|邮箱]]', pii = 'email', filterable = false),
    ALTER COLUMN city SET (display_name = '[[City|城市]]'),
    ALTER COLUMN signed_up_at SET (display_name = '[[Signed up|注册时间]]');
CREATE ENTITY shopper ON users KEY (id) CONTACT (email = email) COMMENT '[[A user of the shop.|商店的用户。]]';
{% endif %}
{% if 'events' not in bound %}
COMMENT ON TABLE events IS '[[What users do: view, click, cart, buy or rate. A purchase has an amount.|用户行为：view、click、cart、buy 或 rate。购买带有金额。]]';
ALTER TABLE events ALTER COLUMN at SET (display_name = '[[Time|时间]]'),
    ALTER COLUMN product_id SET (display_name = '[[Product|商品]]'),
    ALTER COLUMN kind SET (display_name = '[[Action|行为]]'),
    ALTER COLUMN amount SET (display_name = '[[Amount|金额]]'),
    ALTER COLUMN device SET (display_name = '[[Device|设备]]');
{% endif %}

{% set interval = '2 seconds' %}
{% set initial %}
INSERT INTO products SELECT * FROM sys.generate('ecommerce.products', {{ options }});
INSERT INTO users
SELECT * FROM sys.generate('ecommerce.users', now() - {{ history }} - interval '61 days', now() - {{ history }}, {{ options }});
{%- endset %}
{% set batch -%}
INSERT INTO users SELECT * FROM sys.generate('ecommerce.users', {{ period }}, {{ options }});
INSERT INTO events SELECT * FROM sys.generate('ecommerce.events', {{ period }}, {{ options }}, version => 2);
{%- endset %}
