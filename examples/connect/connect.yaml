fromPostgres:
  - name: shop
    urlEnv: SHOP_URL
    passwordEnv: SHOP_PASSWORD
    tables: [customers, orders]
    outbox: outbox

toPostgres:
  - name: reports
    urlEnv: REPORTS_URL
    passwordEnv: SHOP_PASSWORD
    topics: [shop.public.customers, shop.public.orders]

toFiles:
  - name: lake
    url: lake # a directory beside this file, or s3://BUCKET/PREFIX
    topics: [shop.public.orders, order-events]
    format: parquet
    interval: 5s # short, so that you need not wait. A longer one makes fewer files
