-- psql runs this once, as a superuser.
\getenv password SHOP_PASSWORD
CREATE ROLE shop LOGIN REPLICATION PASSWORD :'password';
CREATE DATABASE shop OWNER shop;
CREATE DATABASE reports OWNER shop;

\connect shop

-- `ottla connect --check` prints this trigger, which keeps migrations from breaking REPLICA IDENTITY FULL.
CREATE OR REPLACE FUNCTION ottla_whole_rows() RETURNS event_trigger LANGUAGE plpgsql AS $$
DECLARE part regclass;
BEGIN
  FOR part IN SELECT DISTINCT child.oid FROM pg_event_trigger_ddl_commands()
    JOIN pg_inherits ON objid IN (inhrelid, inhparent)
    JOIN pg_class child ON child.oid = inhrelid JOIN pg_class parent ON parent.oid = inhparent
    WHERE child.relispartition AND child.relkind IN ('r', 'p') AND child.relreplident <> 'f' AND parent.relreplident = 'f'
  LOOP EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', part); END LOOP;
  FOR part IN SELECT DISTINCT objid FROM pg_event_trigger_ddl_commands() JOIN pg_attribute ON attrelid = objid
    WHERE attgenerated <> '' AND NOT attisdropped
  LOOP BEGIN
    EXECUTE format('EXPLAIN DELETE FROM %s', part);
  EXCEPTION WHEN invalid_column_reference THEN
    RAISE 'this would block the updates of %; write STORED, and give its publications publish_generated_columns = stored', part;
  WHEN OTHERS THEN NULL; END; END LOOP;
END $$;
DROP EVENT TRIGGER IF EXISTS ottla_whole_rows;
CREATE EVENT TRIGGER ottla_whole_rows ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA', 'CREATE TABLE', 'ALTER TABLE') EXECUTE FUNCTION ottla_whole_rows();
ALTER EVENT TRIGGER ottla_whole_rows ENABLE ALWAYS;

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
