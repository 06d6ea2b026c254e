SHOW CREATE DASHBOARD ops;
SHOW CREATE DELIVERY mine;
SHOW chart.palette;
SELECT convert_from(image, 'UTF8') FROM chart('total', dashboard => 'ops', p_region => '华东', p_day => '2026-02-01..', format => 'csv');
