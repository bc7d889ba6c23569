\getenv password SHOP_PASSWORD
CREATE ROLE shop LOGIN PASSWORD :'password';
CREATE DATABASE shop;
\connect shop
CREATE TABLE products (id int PRIMARY KEY, name text NOT NULL UNIQUE, cents int NOT NULL);
CREATE TABLE orders (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  key text NOT NULL UNIQUE,
  product int NOT NULL REFERENCES products,
  placed timestamptz NOT NULL DEFAULT now()
);
INSERT INTO products VALUES (1, 'anchor', 8900), (2, 'compass', 2400), (3, 'rope', 1200);
GRANT SELECT ON products TO shop;
GRANT SELECT, INSERT, UPDATE ON orders TO shop;
