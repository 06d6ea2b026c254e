CREATE TABLE customers (id bigint PRIMARY KEY, email text);
CREATE TABLE orders (id int, customer_id bigint REFERENCES customers, address text);
ALTER TABLE orders ALTER address SET (on_erase = 'null');
INSERT INTO customers VALUES (1, 'li@example.cn'), (2, 'wang@example.cn'), (3, 'zhao@example.cn');
INSERT INTO orders VALUES (10, 1, 'a'), (20, 2, 'b'), (30, 3, 'c');
OPTIMIZE TABLE orders;
ERASE customers KEY (1);
ERASE customers KEY (2);
