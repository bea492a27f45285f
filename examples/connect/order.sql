-- An order and its event commit together, or not at all.
WITH placed AS (INSERT INTO orders (customer_id, total) VALUES (1, 7.25) RETURNING id, total)
INSERT INTO outbox (topic, key, value)
SELECT 'order-events', id, jsonb_build_object('event', 'placed', 'order_id', id, 'total', total) FROM placed;

UPDATE orders SET total = 15.00 WHERE id = 1;
DELETE FROM orders WHERE id = 2;
