SELECT erasure_id, entity, rows FROM sys.erasures ORDER BY 1;
SELECT * FROM orders ORDER BY id;
ERASE customers KEY (1);
ERASE customers KEY (3);
SELECT erasure_id, rows FROM sys.erasures ORDER BY 1;
