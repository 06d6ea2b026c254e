{#- The pack has set `initial`, which loads what exists before the history, and `batch`, which loads one period. #}
CREATE TABLE generator_state (started_at timestamptz NOT NULL, batch_start timestamptz NOT NULL, batch_end timestamptz NOT NULL);
COMMENT ON TABLE generator_state IS '[[The period that the generator wrote last. The sample data is complete up to batch_end.|生成器最近写入的时间段。示例数据完整到 batch_end 为止。]]';
INSERT INTO generator_state VALUES (now() - {{ history }}, now() - {{ history }}, now());
{{ initial }}
{{ batch }}

CREATE SCHEDULE generator EVERY '{{ interval }}'
  COMMENT '[[Writes sample data up to the present. Stop it with PAUSE SCHEDULE, and start it with RESUME SCHEDULE.|持续写入示例数据。用 PAUSE SCHEDULE 停止，用 RESUME SCHEDULE 启动。]]'
DO $$
UPDATE generator_state SET batch_start = batch_end, batch_end = greatest(batch_end, least(now(), batch_end + {{ batch_length }}));
{{ batch }}
$$;
{% if not is_running %}PAUSE SCHEDULE generator;{% endif %}
