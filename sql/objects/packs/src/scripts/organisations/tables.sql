CREATE TABLE organisations (id bigint PRIMARY KEY, name text);
CREATE TABLE users (
    id bigint PRIMARY KEY, organisation_id bigint {% if 'organisations' not in bound %}REFERENCES organisations{% endif %}, name text, email text, role text
);
CREATE TABLE logins (
    at timestamptz NOT NULL, user_id bigint {% if 'users' not in bound %}REFERENCES users{% endif %}, succeeded boolean NOT NULL
) PARTITION BY (month(at));

{% if 'organisations' not in bound %}
COMMENT ON TABLE organisations IS '[[Organisations.|组织。]]';
{% endif %}
{% if 'users' not in bound %}
COMMENT ON TABLE users IS '[[The users of each organisation.|各组织的用户。]]';
ALTER TABLE users ALTER COLUMN organisation_id SET (display_name = '[[Organisation|组织]]'),
    ALTER COLUMN name SET (display_name = '[[Name|姓名]]', pii = 'name', filterable = false),
    ALTER COLUMN email SET (display_name = '[[Email|邮箱]]', pii = 'email', filterable = false),
    ALTER COLUMN role SET (display_name = '[[Role|角色]]');
CREATE ENTITY member ON users KEY (id) CONTACT (email = email) COMMENT '[[A user of an organisation.|组织的用户。]]';
{% endif %}
{% if 'logins' not in bound %}
COMMENT ON TABLE logins IS '[[Attempts to log in.|登录尝试。]]';
ALTER TABLE logins ALTER COLUMN at SET (display_name = '[[Time|时间]]'), ALTER COLUMN succeeded SET (display_name = '[[Succeeded|是否成功]]');
{% endif %}

{% set interval = '5 seconds' %}
{% set initial %}
INSERT INTO organisations SELECT * FROM sys.generate('organisations.organisations', {{ options }});
INSERT INTO users SELECT * FROM sys.generate('organisations.users', {{ options }});
{%- endset %}
{% set batch -%}
INSERT INTO logins SELECT * FROM sys.generate('organisations.logins', {{ period }}, {{ options }});
{%- endset %}
