-- The application's table, and the outbox that Debezium turns into records. See examples/outbox/README.md.
CREATE TABLE orders (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  customer text NOT NULL,
  quantity integer NOT NULL
);

-- These are the column names that Debezium's event router expects.
CREATE TABLE outbox (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(), -- The record's `id` header.
  aggregatetype text NOT NULL,                   -- Chooses the topic.
  aggregateid text NOT NULL,                     -- The record's key.
  type text NOT NULL,                            -- The record's `type` header.
  payload jsonb NOT NULL                         -- The record's value.
);

CREATE PUBLICATION outbox FOR TABLE outbox WITH (publish = 'insert');

-- The order and its event commit together, or neither does.
CREATE PROCEDURE place_order(customer text, quantity integer) LANGUAGE plpgsql AS $$
DECLARE
  placed orders;
BEGIN
  INSERT INTO orders (customer, quantity) VALUES (customer, quantity) RETURNING * INTO placed;
  INSERT INTO outbox (aggregatetype, aggregateid, type, payload)
    VALUES ('order', placed.customer, 'OrderPlaced', to_jsonb(placed));
END
$$;
