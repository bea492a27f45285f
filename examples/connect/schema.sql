-- psql runs this once, as a superuser.
\getenv password SHOP_PASSWORD
CREATE ROLE shop LOGIN REPLICATION PASSWORD :'password';
CREATE DATABASE shop OWNER shop;
CREATE DATABASE reports OWNER shop;

\connect shop
SET ROLE shop;

CREATE TABLE customers (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  name varchar(100) NOT NULL
);

CREATE TABLE orders (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  customer_id bigint NOT NULL REFERENCES customers,
  total numeric(12, 2) NOT NULL,
  placed_at timestamptz NOT NULL DEFAULT now()
);

ALTER TABLE customers REPLICA IDENTITY FULL;
ALTER TABLE orders REPLICA IDENTITY FULL;

CREATE TABLE outbox (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  topic text NOT NULL,
  key text,
  value jsonb,
  headers jsonb,
  deliver_at timestamptz,
  error text
);

-- These reach the topics through the snapshot.
INSERT INTO customers (name) VALUES ('Ada'), ('Grace');
INSERT INTO orders (customer_id, total) VALUES (1, 12.50), (2, 99.00);
