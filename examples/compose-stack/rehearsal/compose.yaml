# The image comes from `npm run up`, and has only Node.js. The database is SQLite.
x-shop: &shop
  image: berth.dev/hello:1
  user: root
  entrypoint: [/bin/node, --no-warnings, /shop.cjs]
  volumes: ["data:/data", "./shop.cjs:/shop.cjs:ro"]

services:
  migrate:
    <<: *shop
    command: [migrate, "${VERSION:-1}"]
  web:
    <<: *shop
    command: [serve]
    restart: always
    depends_on:
      migrate: { condition: service_completed_successfully }
    x-berth-host: { host: shop.localhost, port: 3000, https: false }

volumes:
  data:
