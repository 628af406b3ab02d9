-- Replicas start at the same time, and each applies this file in one transaction.
SELECT pg_advisory_xact_lock(1);

CREATE TABLE IF NOT EXISTS products (
  sku text PRIMARY KEY,
  cents integer NOT NULL,
  stock integer NOT NULL CHECK (stock >= 0)
);
CREATE TABLE IF NOT EXISTS orders (
  id text PRIMARY KEY,
  customer text NOT NULL,
  cents integer NOT NULL,
  state text NOT NULL DEFAULT 'placed',
  placed_at timestamptz NOT NULL DEFAULT now()
);

-- The column `key` holds the idempotency key of a call, so a repeated call adds no row.
CREATE TABLE IF NOT EXISTS stock_moves (key text PRIMARY KEY, sku text NOT NULL, quantity integer NOT NULL);
CREATE TABLE IF NOT EXISTS payments (key text PRIMARY KEY, order_id text NOT NULL, cents integer NOT NULL);
CREATE TABLE IF NOT EXISTS shipments (key text PRIMARY KEY, order_id text NOT NULL);

-- A return and a support chat may both refund an order.
CREATE UNIQUE INDEX IF NOT EXISTS one_refund ON payments (order_id) WHERE cents < 0;

CREATE TABLE IF NOT EXISTS order_tags (
  tenant text,
  order_id text,
  tag text,
  tagged_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (tenant, order_id, tag)
);

-- This stands for a mail provider that takes no idempotency key.
CREATE TABLE IF NOT EXISTS mails (recipient text NOT NULL, subject text NOT NULL);

INSERT INTO products VALUES ('tea', 450, 1000000), ('cup', 1200, 1000000), ('samovar', 60000, 3)
ON CONFLICT DO NOTHING;
