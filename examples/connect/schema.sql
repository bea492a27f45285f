-- psql runs this once, as a superuser.
\getenv password SHOP_PASSWORD
CREATE ROLE shop LOGIN REPLICATION PASSWORD :'password';
CREATE DATABASE shop OWNER shop;
CREATE DATABASE reports OWNER shop;

\connect shop

-- `ottla connect --check` prints this trigger, which keeps migrations from breaking REPLICA IDENTITY FULL.
CREATE OR REPLACE FUNCTION ottla_whole_rows() RETURNS event_trigger LANGUAGE plpgsql AS $$
DECLARE part regclass; added name;
BEGIN
  FOR part IN SELECT DISTINCT child.oid FROM pg_event_trigger_ddl_commands()
    JOIN pg_inherits ON objid IN (inhrelid, inhparent)
    JOIN pg_class child ON child.oid = inhrelid JOIN pg_class parent ON parent.oid = inhparent
    WHERE child.relispartition AND child.relkind IN ('r', 'p') AND child.relreplident <> 'f' AND parent.relreplident = 'f'
  LOOP EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', part); END LOOP;
  FOR part, added IN WITH RECURSIVE changed (oid) AS (
      SELECT objid FROM pg_event_trigger_ddl_commands() UNION SELECT inhrelid FROM pg_inherits JOIN changed ON inhparent = oid)
    SELECT oid, attname FROM changed JOIN pg_class USING (oid) JOIN pg_attribute a ON attrelid = oid
    WHERE relreplident = 'f' AND attgenerated <> '' AND NOT attisdropped AND age(a.xmin) <= 0
      AND current_setting('server_version_num')::int >= 180000
  LOOP IF EXISTS (SELECT FROM pg_publication JOIN pg_publication_tables USING (pubname)
      JOIN pg_namespace n ON nspname = schemaname JOIN pg_class c ON relnamespace = n.oid AND relname = tablename
      WHERE (c.oid = part OR c.oid IN (SELECT pg_partition_ancestors(part)))
        AND (pubupdate OR pubdelete) AND added <> ALL (attnames)) THEN
    RAISE 'this would block the updates of %; write STORED, and give its publications publish_generated_columns = stored', part;
  END IF; END LOOP;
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
  error text,
  token uuid NOT NULL DEFAULT gen_random_uuid()
);

-- These reach the topics through the snapshot.
INSERT INTO customers (name) VALUES ('Ada'), ('Grace');
INSERT INTO orders (customer_id, total) VALUES (1, 12.50), (2, 99.00);
