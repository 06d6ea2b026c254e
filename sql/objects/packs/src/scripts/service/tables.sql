CREATE TABLE records (
    id bigint PRIMARY KEY, subject text, customer text, priority text, status text NOT NULL, assignee text,
    created_at timestamptz NOT NULL, due_at timestamptz, closed_at timestamptz
);

{% if not bound %}
COMMENT ON TABLE records IS '[[Service records. The status is open, in_progress or closed; the priority is urgent, high, normal or low.|服务记录。状态为 open、in_progress 或 closed；优先级为 urgent、high、normal 或 low。]]';
ALTER TABLE records ALTER COLUMN subject SET (display_name = '[[Subject|主题]]'),
    ALTER COLUMN customer SET (display_name = '[[Customer|客户]]'),
    ALTER COLUMN priority SET (display_name = '[[Priority|优先级]]'),
    ALTER COLUMN status SET (display_name = '[[Status|状态]]'),
    ALTER COLUMN assignee SET (display_name = '[[Assignee|负责人]]', pii = 'name'),
    ALTER COLUMN created_at SET (display_name = '[[Opened|创建时间]]'),
    ALTER COLUMN due_at SET (display_name = '[[Due|截止时间]]'),
    ALTER COLUMN closed_at SET (display_name = '[[Closed|关闭时间]]');
{% endif %}

{% set interval = '5 seconds' %}
{% set initial = '' %}
{% set batch -%}
INSERT INTO records SELECT * FROM sys.generate('service.records', {{ period }}, {{ options }})
WHERE created_at >= (SELECT started_at FROM generator_state)
ON CONFLICT (id) DO UPDATE SET status = excluded.status, closed_at = excluded.closed_at;
{%- endset %}
