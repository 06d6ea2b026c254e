-- What the samples use. Run it in an empty tenant, as its owner. It prints the id and the value of an API key.
CREATE TABLE orders (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    region text NOT NULL,
    product text NOT NULL,
    quantity int NOT NULL CHECK (quantity > 0)
);
INSERT INTO orders (region, product, quantity) VALUES ('华东', 'tea', 3), ('华东', 'rice', 2), ('华北', 'tea', 9);

CREATE ENDPOINT top_products (p_region text) AS
SELECT product, sum(quantity) AS sold FROM orders WHERE region = p_region GROUP BY product ORDER BY sold DESC;

CREATE ROLE app;
GRANT SELECT, INSERT ON orders TO app;
GRANT SELECT ON ENDPOINT top_products TO app;
CREATE API KEY samples FOR ROLE app WITH (scope = 'write');
